/**
 * Shows the hold that keeps the oldest local segment, or else that of the tier, as the store's
 * registry has decided it: in the log, health checks, metrics, `brokerStatus`, the console and
 * `agena store inspect`.
 */
import { join } from 'node:path'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { describeHold, type Store } from '../../../workers/store/store.ts'
import { LOG_HOLDS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { type HealthCheck, passing } from '../../protocol/health.ts'
import { LOG_HOLD_FILE, type LogHold, LogHoldFile } from '../../protocol/log-hold.ts'
import type { Capability } from '../base/capability.ts'
import { ConfigFile } from '../base/config-file.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { Table } from '../base/table.ts'

/** A hold without a reason should end by itself. It is shown when it has lasted this long. */
const BRIEF_MS = 10_000

export interface HoldReportParts {
  readonly store: Pick<Store, 'holds' | 'layout'>
  readonly logger: Logger
}

export class HoldReport implements Capability {
  readonly tables: readonly Table[]
  readonly #parts: HoldReportParts
  readonly #file: ConfigFile<{ hold: LogHold | undefined }>
  readonly #log: LimitedLogger
  #shown: LogHold | undefined
  /** The last hold of the registry, and since when its owner holds that segment. */
  #seen = { key: '', sinceMs: 0 }

  constructor(parts: HoldReportParts) {
    const path = join(parts.store.layout.work, LOG_HOLD_FILE)
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
    this.#file = new ConfigFile({
      path,
      shape: LogHoldFile,
      content: () => ({ hold: this.#shown }),
      isOptional: !pathExists(path),
      logger: parts.logger,
    })
    this.tables = [{ kind: 'local', save: () => this.#file.save() }]
  }

  everySecond(nowMs: number): void {
    const before = this.#shown
    const hold = this.#lastingHold(nowMs)
    this.#shown = hold
    if (hold?.reason === before?.reason && hold?.endOffset === before?.endOffset) return
    if (hold !== undefined) this.#log.warn(hold.owner, hold.reason)
    this.#file.noteChange()
    void this.#file.save()
  }

  /** It fails only with the disk. Everybody may read it, so it names no group or topic. */
  healthChecks(): readonly HealthCheck[] {
    if (this.#shown === undefined) return []
    const fact = `keeps its oldest segment for ${this.#shown.owner}`
    return [passing('retention', `${fact}: see logHold in agena admin brokerStatus`)]
  }

  runtimeRows(): RuntimeRows {
    return this.#shown === undefined ? [] : [['logHold', this.#shown.reason]]
  }

  writeMetrics(writer: SnapshotWriter): void {
    if (this.#shown === undefined || !writer.row(LOG_HOLDS)) return
    writer.label(this.#shown.owner)
    writer.value(1)
  }

  #lastingHold(nowMs: number): LogHold | undefined {
    const { local, inTier } = this.#parts.store.holds
    // While the log grows, brief local holds follow each other.
    const hold = [local, inTier].find((one) => one?.reason !== undefined) ?? local ?? inTier
    const key = hold === undefined ? '' : `${hold.owner} ${hold.endOffset}`
    if (key !== this.#seen.key) this.#seen = { key, sinceMs: nowMs }
    if (hold === undefined) return undefined
    if (hold.reason === undefined && nowMs - this.#seen.sinceMs < BRIEF_MS) return undefined
    const isInTier = hold === inTier
    const reason = `${isInTier ? 'in the tier, ' : ''}${describeHold(hold)}`
    return { endOffset: hold.endOffset, owner: hold.owner, reason, isInTier }
  }
}
