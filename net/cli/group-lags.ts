/** The work of `agena lag`: one look at the groups, with the console's computation. */
import process from 'node:process'
import { describeError, failureAt } from '../../engine/base/errors.ts'
import { systemClock } from '../../engine/base/real-timers.ts'
import { groupConnections } from '../client/admin/group-requests.ts'
import { AdminClient, type BrokerAddress, ClientError } from '../client/admin/index.ts'
import { inParallel } from '../client/instance/in-parallel.ts'
import { groupOn, groupsOn } from '../console/watch/group-progress.ts'
import { GroupTrack, partsOf } from '../console/watch/group-track.ts'
import { confirmAges } from '../console/watch/message-ages.ts'
import type { QueueTrack } from '../console/watch/queue-track.ts'
import { isSystemGroup } from '../console/watch/system-names.ts'
import { popRetryTopicsOf, RETRY_PREFIX, retryTopicOf } from '../protocol/system-topics.ts'
import { NotFoundError } from './admin/not-found-error.ts'
import { clusterOptions, credentialsAdvice } from './cluster-options.ts'
import { type LagRow, lagTable } from './lag-table.ts'
import { isIncomplete, mastersIn, reportIncomplete } from './missing-masters.ts'
import { printLine } from './print-message.ts'
import { printNote } from './terminal.ts'

/** Options of `agena lag`. */
export interface LagArguments {
  readonly namesrv: string
  readonly group?: string
  readonly topic?: string
  readonly json?: boolean
}

const WIDTH_MAX = 100
const BROADCASTING = 'Broadcasting consumers keep their offsets themselves'

/** @throws {AgenaError} `ADMIN_NOT_FOUND` for a name without offsets, and as any request */
export async function printLags(options: LagArguments): Promise<void> {
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  const rows = await new LagSurvey(admin, options).rows()
  if (rows.length === 0) return reportNone(options)
  const width = Math.min(WIDTH_MAX, process.stdout.columns || WIDTH_MAX)
  const lines =
    options.json === true ? rows.map((row) => JSON.stringify(row)) : lagTable(rows, width)
  for (const line of lines) await printLine(line)
}

function reportNone({ group, topic }: LagArguments): void {
  if (isIncomplete()) return
  const who = group === undefined ? 'no group has' : `group ${group} has no`
  const text = `${who} offsets${topic === undefined ? '' : ` in ${topic}`} at the brokers`
  if (group === undefined && topic === undefined) printNote(text)
  else throw new NotFoundError(`${text}: "agena lag" shows those that have. ${BROADCASTING}`)
}

class LagSurvey {
  readonly #admin: AdminClient
  readonly #options: LagArguments
  readonly #groups = new Map<string, GroupTrack>()
  readonly #said = new Set<string>()

  constructor(admin: AdminClient, options: LagArguments) {
    this.#admin = admin
    this.#options = options
  }

  /** The longest wait comes first. */
  async rows(): Promise<LagRow[]> {
    const masters = await mastersIn(this.#admin, { topic: this.#options.topic })
    await inParallel(masters, (broker) => this.#look(broker))
    await inParallel([...this.#groups.values()], (group) => this.#confirm(group, masters))
    const rank = ({ behindMs }: LagRow) => behindMs ?? Number.MAX_SAFE_INTEGER
    return [...this.#groups.values()]
      .flatMap((group) => rowsOf(group.name, this.#queuesOf(group)))
      .sort(
        (a, b) =>
          rank(b) - rank(a) || a.group.localeCompare(b.group) || a.topic.localeCompare(b.topic),
      )
  }

  async #look(broker: BrokerAddress): Promise<void> {
    const { group } = this.#options
    try {
      const found =
        group === undefined
          ? await groupsOn(this.#admin, broker)
          : [await groupOn(this.#admin, broker, group)]
      for (const part of found) {
        if (group === undefined && isSystemGroup(part.group)) continue
        const track = this.#groups.getOrInsertComputed(part.group, (name) => new GroupTrack(name))
        track.look(broker.brokerName, part, systemClock())
      }
    } catch (error) {
      reportIncomplete(failureAt(`no offsets from ${broker.brokerName}`, this.#withAdvice(error)))
    }
  }

  /** An age that cannot be confirmed is shown as unknown. */
  async #confirm(group: GroupTrack, masters: readonly BrokerAddress[]): Promise<void> {
    const lagging = this.#queuesOf(group).filter(({ waitingCount }) => waitingCount > 0)
    for (const [index, { brokerName, topic }] of partsOf(lagging).entries()) {
      const broker = masters.find((master) => master.brokerName === brokerName)
      if (broker === undefined) continue
      try {
        if (index === 0 && (await this.#keepsOwnOffsets(group, broker))) {
          this.#groups.delete(group.name)
          return this.#warn(`group ${group.name} broadcasts, so only its consumers know their lag`)
        }
        await confirmAges(this.#admin, broker, group, topic)
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        this.#warn(`some ages are unknown: ${describeError(error)}`)
      }
    }
  }

  /** Brokers may still have offsets from before it began to broadcast. */
  async #keepsOwnOffsets(
    { name, popRetryCount }: GroupTrack,
    broker: BrokerAddress,
  ): Promise<boolean> {
    if (popRetryCount !== undefined) return false
    return (await groupConnections(this.#admin, broker, name))?.messageModel === 'BROADCASTING'
  }

  /** A pulling group has one retry topic for all its topics. */
  #queuesOf({ name, queues, topics }: GroupTrack): readonly QueueTrack[] {
    const { topic } = this.#options
    if (topic === undefined) return queues
    const retries = topics.includes(topic)
      ? [retryTopicOf(name), ...popRetryTopicsOf(topic, name)]
      : []
    return queues.filter(
      ({ progress }) => progress.topic === topic || retries.includes(progress.topic),
    )
  }

  #withAdvice(error: unknown): unknown {
    const advice = credentialsAdvice(describeError(error))
    if (!(error instanceof ClientError) || advice === undefined) return error
    const other = this.#options.group === undefined ? '; -g needs none for the cluster' : ''
    return new ClientError(error.code, `${describeError(error)}: ${advice}${other}`)
  }

  #warn(text: string): void {
    if (!this.#said.has(text)) printNote(`warning: ${text}`)
    this.#said.add(text)
  }
}

/** A retry topic is listed only while it has a lag. */
function rowsOf(group: string, queues: readonly QueueTrack[]): LagRow[] {
  const atMs = systemClock()
  const rows = [...Map.groupBy(queues, ({ progress }) => progress.topic)].map(([topic, tracks]) => {
    const ages = tracks.map((track) => track.confirmedBehindMs(atMs) ?? track.behindMs(atMs))
    const isKnown = ages.every((age) => age !== undefined)
    return {
      group,
      topic,
      lagCount: tracks.reduce((sum, { waitingCount }) => sum + waitingCount, 0),
      behindMs: isKnown ? Math.round(Math.max(0, ...ages)) : null,
      hasExpired: tracks.some(({ isOvertaken }) => isOvertaken),
      isComplete: !isIncomplete(),
    }
  })
  return rows.filter(({ lagCount, topic }) => lagCount > 0 || !topic.startsWith(RETRY_PREFIX))
}
