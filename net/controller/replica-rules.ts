/**
 * The rules by which a broker of a controlled group acts on what it hears. They are pure, as those
 * of the controller are (group-rules.ts), so that a model can run both together.
 */
import { ResponseCode } from '../protocol/response-code.ts'
import { defaultMinOf, type GroupState } from './group-state.ts'
import { type LogEpochs, sharedEnd } from './log-epochs.ts'

/** The part of a group's state that its brokers are told. */
export interface GroupNews extends Pick<GroupState, 'epoch' | 'master' | 'set' | 'setEpoch'> {
  /** See `defaultMinOf`. Not every controller tells it, nor every response. */
  readonly defaultMin?: number | undefined
}

/** A broker's knowledge of its group. */
export interface GroupView extends GroupNews {
  readonly self: number
  /**
   * Sets that this master asked for and that the controller may still grant, by the number of the
   * request.
   */
  readonly asked: ReadonlyMap<number, readonly number[]>
}

/** The end of a slave's log, as it reported it over a connection of this epoch. */
export interface ReplicaReport {
  readonly epoch: number
  readonly end: number
}

/** The view of a broker that has heard nothing yet. */
export function newView(self: number): GroupView {
  return { self, epoch: 0, master: undefined, set: [], setEpoch: 0, asked: new Map() }
}

/** Takes in news; returns the same view for old ones. */
export function hear(view: GroupView, news: GroupNews): GroupView {
  const { epoch, master, set, setEpoch } = news
  const isNew = epoch > view.epoch || (epoch === view.epoch && setEpoch > view.setEpoch)
  if (!isNew) return view
  const defaultMin = news.defaultMin ?? Math.max(view.defaultMin ?? 1, defaultMinOf({ set }))
  // A request names the set's epoch, so the controller refuses the earlier ones from now on.
  return { self: view.self, epoch, master, set, setEpoch, defaultMin, asked: new Map() }
}

/**
 * Whether a broker must close its replication connections, before it does anything else: a replaced
 * master would count what the broker reports from now on.
 */
export function mustReconnect(before: GroupView, after: GroupView): boolean {
  return before.epoch !== after.epoch
}

/** Whether this broker is the master, as far as it knows. */
export function isMaster(view: GroupView): boolean {
  return view.master === view.self
}

/** Whether a master may take messages: with fewer copies than `inSyncMin`, it refuses them. */
export function maySend(view: GroupView, inSyncMin: number): boolean {
  return isMaster(view) && view.set.length >= inSyncMin
}

/** A master, as it introduces itself to a slave. */
export interface FoundMaster {
  readonly id: number
  /** The epoch in which it leads. */
  readonly epoch: number
  readonly log: LogEpochs
}

/**
 * Where a slave must cut its own log to follow a master: behind that, the two logs may differ.
 * Undefined when it must not follow this master.
 */
export function cutToFollow(
  view: GroupView,
  own: LogEpochs,
  { id, epoch, log }: FoundMaster,
): number | undefined {
  const isKnown = view.master === id && view.self !== id && view.epoch === epoch
  return isKnown ? sharedEnd(own, log) : undefined
}

/** Notes that the master asks the controller for `set`. */
export function askFor(view: GroupView, request: number, set: readonly number[]): GroupView {
  return { ...view, asked: new Map(view.asked).set(request, set) }
}

/** Codes that say for certain that a set was not granted. */
const REFUSAL_CODES: ReadonlySet<ResponseCode> = new Set([
  ResponseCode.CONTROLLER_INVALID_REPLICAS,
  ResponseCode.CONTROLLER_BROKER_NOT_ALIVE,
  ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED,
])

/**
 * Notes the failure of a request. Unless the code is a clear refusal, the set may have been
 * granted, or may still be. That is so for an old epoch, too: perhaps this very request has raised
 * it. The master then asks for the group's state, or for the present set, whose new epoch ends all
 * earlier requests.
 */
export function askFailed(view: GroupView, request: number, code: ResponseCode): GroupView {
  if (!REFUSAL_CODES.has(code)) return view
  const asked = new Map(view.asked)
  asked.delete(request)
  return { ...view, asked }
}

/**
 * The end of the log that the master may acknowledge and show to consumers. Every member of the set
 * must have reported it, and of the sets that the master has asked for: the controller may have
 * granted them already.
 */
export function confirmableEnd(
  view: GroupView,
  ownEnd: number,
  reports: ReadonlyMap<number, ReplicaReport>,
): number {
  if (!isMaster(view)) return 0
  let end = ownEnd
  for (const set of [view.set, ...view.asked.values()]) {
    for (const id of set) {
      if (id !== view.self) end = Math.min(end, reportedEnd(view, reports.get(id)))
    }
  }
  return end
}

/**
 * Whether a slave has everything that may have been acknowledged, so that the master may ask for it
 * as a member of the set.
 * @param epochStart end of the master's log when it became master
 */
export function mayJoin(
  view: GroupView,
  report: ReplicaReport | undefined,
  { confirmedEnd, epochStart }: { readonly confirmedEnd: number; readonly epochStart: number },
): boolean {
  const end = reportedEnd(view, report)
  return report !== undefined && end >= confirmedEnd && end >= epochStart
}

function reportedEnd(view: GroupView, report: ReplicaReport | undefined): number {
  return report?.epoch === view.epoch ? report.end : 0
}
