/**
 * The roles of a broker, and the changes between them:
 *
 *                    ┌─────────── its log differs from the master's ──┐
 *                    ▼                                                │
 *    start ──▶ opening ──▶ slave ─────────────────────────────────────┘
 *                │   ▲       │ elected
 *                │   │       ▼
 *                └───┼───▶ master
 *                    └───────┘ another broker is elected
 *
 * A promotion happens while the broker runs. Both other changes close it and open it again: the log
 * can be cut only while the store is closed, and nothing of a lost epoch stays in memory.
 *
 * An elected member that cannot save its epoch stays a slave, until it can or another takes over.
 */
import { assert } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import {
  clearInterval,
  performance,
  setInterval,
  setTimeout,
} from '../../../engine/base/real-timers.ts'
import { toError } from '../../../engine/base/realms.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { storeDisk } from '../../../engine/file/store-writes.ts'
import { isDiskFailure, withStoreCode } from '../../../engine/file/system-failure.ts'
import { checkDataForms } from '../../../engine/store/data-forms.ts'
import { assertNoFileInTheWay } from '../../../engine/store/files-in-the-way.ts'
import { assertReadable } from '../../../engine/store/found-store.ts'
import type { ClosedStore } from '../../../engine/store/replaced-log.ts'
import { takeOverLightQueues } from '../../../workers/streams/light-takeover.ts'
import { type GroupView, isMaster } from '../../controller/replica-rules.ts'
import { GroupMember, type MemberLog } from '../failover/group-member.ts'
import type { BrokerConfig, BrokerOptions } from '../options/broker-options.ts'
import { assertProtected } from '../options/guards.ts'
import { settingsDifference, withOptions } from '../options/settings-table.ts'
import { changeLog, finishLogChange } from '../replication/log-change.ts'
import type { Divergence } from '../replication/log-comparison.ts'
import { warnOfOtherName, withMasterIdentity } from '../replication/master-identity.ts'

const PROMOTION_RETRY_MS = 1_000

/** A broker from the opening of its store until its closing. */
export interface Instance {
  readonly config: BrokerConfig
  readonly status: string
  readonly isLeading: boolean
  /** Ids of the slaves to which a master may hand over. */
  readonly successors: readonly number[]
  readonly memberLog: MemberLog
  readonly store: {
    readonly config: { readonly syncFlushTimeoutMs: number }
    readonly log: { readonly segments: { readonly segmentBytes: number } }
  }
  lead(): Promise<void>
  groupChanged(before: GroupView, after: GroupView): void
  configure(options: BrokerOptions): Promise<void>
  close(): Promise<void>
}

export interface InstanceLinks {
  readonly member: GroupMember | undefined
  readonly onDiverged: (divergence: Divergence) => void
}

export interface RoleMachineParts<T extends Instance> {
  readonly open: (config: BrokerConfig, links: InstanceLinks) => Promise<T>
  /** A change has failed, and there may be no open instance. */
  readonly onFailure: (error: Error) => void
  readonly logger: Logger
}

export class RoleMachine<T extends Instance> {
  readonly #parts: RoleMachineParts<T>
  /** With the names and the segment length of the master. */
  #config: BrokerConfig
  /** The group, if a controller elects its master. */
  #member: GroupMember | undefined
  #instance: T | undefined
  /** Changes of the log and of the role, one after the other. */
  #change: Promise<void> = Promise.resolve()
  #isClosing = false
  #promotionRetry: NodeJS.Timeout | undefined
  /** If all disks are slow, the group comes back to a member, which then has to wait longer. */
  #lastPrepareMs = 0
  readonly #log: LimitedLogger

  constructor(config: BrokerConfig, parts: RoleMachineParts<T>) {
    this.#config = config
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** The instance that was opened last. It is closed while the log is changed. */
  get instance(): T {
    assert(this.#instance !== undefined, 'the broker has started')
    return this.#instance
  }

  /**
   * Opens the broker, and resolves when it has its role.
   * @throws {ReplicationError} `REPLICATION_MASTER_UNKNOWN`, `REPLICATION_REFUSED`,
   *   `REPLICATION_CONTROLLER_UNREACHABLE`; as `open`
   */
  async start(): Promise<void> {
    const { enableControllerMode, slaveOf, storeDirectory } = this.#config
    const { files } = this.#closedStore
    // Some files of the store are read before it opens.
    assertReadable(files, storeDirectory)
    const layout = storeLayout(storeDirectory, this.#config.store)
    assertNoFileInTheWay({ files, layout }, 'broker')
    if (this.#config.enableLmq) await takeOverLightQueues(this.#closedStore)
    // These two also write some, and a controller may elect a member that has joined.
    if (enableControllerMode || slaveOf !== '') {
      checkDataForms(files, storeDirectory)
      // Saved settings may still turn access control on.
      const mayHaveSettings = this.#config.store.tier || files.exists(layout.work)
      if (!mayHaveSettings) assertProtected(this.#config)
    }
    if (enableControllerMode) await this.#join()
    await this.#open()
    if (this.#config.brokerRole !== 'SLAVE') await warnOfOtherName(this.#config, this.#parts.logger)
    await this.#member?.start()
    await this.#change
  }

  /** Changes settings. While the log is changed, they are applied afterwards. */
  async configure(options: BrokerOptions): Promise<void> {
    while (this.instance.status !== 'open' && !this.#isClosing) await this.#settle()
    await this.instance.configure(options)
  }

  /** Promotes a slave that no controller elects. */
  async lead(): Promise<void> {
    if (this.#member !== undefined) return
    this.#inTurn(() => this.instance.lead())
    await this.#change
  }

  /** Hands the group over, if there is one, and closes the broker. */
  async close(): Promise<void> {
    this.#isClosing = true
    if (this.#member !== undefined) this.#member.isStopping = true
    await this.#member?.handOver(this.#instance?.successors ?? [])
    await this.#settle()
    try {
      await this.#instance?.close()
    } finally {
      await this.#member?.close()
    }
  }

  /** Closes the broker without a handover. */
  async destroy(reason: Error): Promise<void> {
    this.#isClosing = true
    await this.#settle()
    try {
      await this.#instance?.close()
    } finally {
      await this.#member?.destroy(reason)
    }
  }

  /** Waits for all changes: a broker that is just opening may find another difference. */
  async #settle(): Promise<void> {
    for (let change: unknown; change !== this.#change;) {
      change = this.#change
      await this.#change
    }
  }

  async #join(): Promise<void> {
    const member = await GroupMember.join(this.#config, this.#parts.logger)
    this.#member = member
    this.#config = Object.freeze({ ...this.#config, brokerId: member.id })
    member.onChange = (before, after) => {
      const instance = this.#instance
      try {
        if (instance?.status === 'open') instance.groupChanged(before, after)
      } catch (error) {
        // A master that is elected again begins an epoch too.
        if (!isDiskFailure(error)) throw error
        this.#postponePromotion(member, error)
        this.#inTurn(() => this.#reopen(instance!))
      }
      if (before.epoch !== after.epoch) this.#inTurn(() => this.#takeRole(member))
    }
  }

  /** Leads or follows, as the controller has decided. */
  async #takeRole(member: GroupMember): Promise<void> {
    const { instance } = this
    const isElected = isMaster(member.view)
    if (isElected === instance.isLeading) return
    if (!isElected) return this.#reopen(instance)
    if (this.#promotionRetry !== undefined) return
    let isPrepared = false
    try {
      await this.#prepareEpoch(member)
      isPrepared = true
      if (!isMaster(member.view)) return
      await instance.lead()
      assert(instance.isLeading || instance.status !== 'open', 'an elected broker leads')
      await member.epochs.sync()
    } catch (error) {
      if (!isDiskFailure(error)) throw error
      this.#postponePromotion(member, error)
      if (isPrepared) await this.#reopen(instance)
    }
  }

  /** This may be the first sync that shows an idle member that its disk hangs. */
  async #prepareEpoch(member: GroupMember): Promise<void> {
    const { store, memberLog } = this.instance
    const { epoch } = member.view
    const startMs = performance.now()
    const offering = setInterval(
      () => {
        this.#log.warn(
          'slow',
          `the disk has not saved epoch ${epoch} yet, so this broker hands over`,
        )
        void member.handOver(member.view.set)
      },
      Math.max(store.config.syncFlushTimeoutMs, 2 * this.#lastPrepareMs) + PROMOTION_RETRY_MS,
    )
    try {
      await member.epochs.prepare({ epoch, start: memberLog.endOffset })
    } finally {
      clearInterval(offering)
      this.#lastPrepareMs = performance.now() - startMs
    }
  }

  /** The pause keeps members that all fail from electing each other without a break. */
  #postponePromotion(member: GroupMember, error: unknown): void {
    this.#log.error('lead', `this broker is elected, but cannot lead: ${describeError(error)}`)
    this.#promotionRetry ??= setTimeout(() => {
      this.#inTurn(async () => {
        this.#promotionRetry = undefined
        if (this.#isClosing) return
        await member.handOver(member.view.set)
        await this.#takeRole(member)
      })
    }, PROMOTION_RETRY_MS).unref()
  }

  async #open(): Promise<void> {
    const member = this.#member
    const { view } = member ?? {}
    assert(this.#instance?.status !== 'open', 'only one instance has the store')
    assert(member?.log === undefined, 'a broker without an open log cannot be elected')
    this.#config = await withMasterIdentity(this.#config, this.#parts.logger)
    await finishLogChange(this.#closedStore)
    const opening: Promise<T> = this.#parts.open(this.#config, {
      member,
      // The difference may be found before the broker has finished its start.
      onDiverged: (divergence) => {
        this.#inTurn(() => opening.then((opened) => this.#reopen(opened, divergence), ignored))
      },
    })
    const instance = await opening
    this.#instance = instance
    if (member === undefined || view === undefined) return
    assert(!instance.isLeading, 'a member of a group opens as a slave')
    try {
      member.epochs.cut(instance.memberLog.endOffset)
    } catch (error) {
      if (!isDiskFailure(error)) throw error
      this.#log.warn('cut', `this broker only serves reads for now: ${describeError(error)}`)
    }
    member.log = instance.memberLog
    // It was not told of what happened while it opened.
    if (view !== member.view) instance.groupChanged(view, member.view)
    this.#inTurn(() => this.#takeRole(member))
  }

  /** Opens the broker again as a slave, after a change of its log if there is a difference. */
  async #reopen(instance: T, divergence?: Divergence): Promise<void> {
    // An election may have made the difference irrelevant.
    const isOutdated = divergence !== undefined && instance.isLeading
    if (this.#isClosing || instance.status !== 'open' || isOutdated) return
    if (divergence !== undefined) this.#assertRevocable(instance, divergence)
    if (this.#member !== undefined) this.#member.log = undefined
    await instance.close()
    // Requests may have changed settings, also while it closed.
    const before = this.#config
    const difference = settingsDifference({
      started: before,
      running: [before],
      next: instance.config,
    })
    // Saved settings may also have turned access control on, which is no live change.
    const { accessControl, authorizationEnabled, origins, store } = instance.config
    const kept = { accessControl, authorizationEnabled, origins, store }
    this.#config = withOptions(before, { ...difference.options, ...kept })
    // A new log may begin after the starts of the old one's epochs, so a cut would keep them.
    if (divergence?.kind === 'restart') this.#member?.epochs.cut(0)
    if (divergence !== undefined) {
      this.#config = await withMasterIdentity(this.#config, this.#parts.logger)
      const { segmentBytes } = this.#config.store
      const usedUntilOffset = instance.memberLog.endOffset
      await changeLog(this.#closedStore, { divergence, segmentBytes, usedUntilOffset })
    }
    if (!this.#isClosing) await this.#open()
  }

  #assertRevocable({ store, memberLog }: T, { kind, offset }: Divergence): void {
    if (kind === 'cut') assert(offset <= memberLog.endOffset, 'a log is cut before its end')
    const confirmedOffset = this.#member?.confirmed.offset ?? 0
    if (confirmedOffset <= offset) return
    // Only the blank at the end of a segment may go.
    const { segmentBytes } = store.log.segments
    const segmentEnd = offset - (offset % segmentBytes) + segmentBytes
    assert(confirmedOffset === segmentEnd, 'confirmed messages are never cut')
  }

  #inTurn(change: () => Promise<void>): void {
    this.#change = this.#change.then(change).catch((error: unknown) => {
      this.#parts.logger.error(`the broker cannot continue: ${describeError(error)}`)
      this.#isClosing = true
      this.#parts.onFailure(toError(withStoreCode(error, 'change', this.#config.storeDirectory)))
    })
  }

  get #closedStore(): ClosedStore {
    const { storeDirectory: directory, store: options } = this.#config
    const files = storeDisk(storeLayout(directory).work, 'opening')
    return { files, directory, options, logger: this.#parts.logger }
  }
}

/** The caller of the start gets the error. */
function ignored(): void {}
