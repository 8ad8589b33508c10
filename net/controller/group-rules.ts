/**
 * The rules by which a group's state changes. Every function returns the new state, the same object
 * when nothing changes, or a refusal. They are pure, so that a change can be decided anew when
 * another controller was faster.
 *
 * No acknowledged message is lost, because
 * - a master acknowledges only what all of `set` has,
 * - only a member of `set` becomes master,
 * - and a broker that may have lost messages leaves `set` before it may do anything else.
 */
import { MIB } from '../../engine/base/units.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { defaultMinOf, FIRST_BROKER_ID, type FormerSet, type GroupState } from './group-state.ts'

/** A replica builds this much of its log within a fraction of a second. */
const BACKLOG_STEP_BYTES = 64 * MIB
/** New members of an adopted group skip this many ids, which absent members may have. */
const ABSENT_IDS_MAX = 100

/** A change that the rules do not allow. */
export class Refusal {
  readonly code: ResponseCode
  readonly why: string

  constructor(code: ResponseCode, why: string) {
    this.code = code
    this.why = why
  }
}

/** A broker that sends heartbeats, as far as elections need it. */
export interface Candidate {
  /**
   * Epoch of the master that it hears, 0 for none. Undefined for Java's brokers, which do not say.
   */
  readonly heardEpoch: number | undefined
  /** Epoch and end of its log. */
  readonly epoch: number
  readonly maxOffset: number
  /** The lowest wins when all else is equal. */
  readonly priority: number
  /** Epoch of a master that lacks confirmed messages which it has. @default none */
  readonly lackingEpoch?: number | undefined
  /** Bytes of its log from which it has yet to build queues, index and timer. @default 0 */
  readonly backlogBytes?: number | undefined
  /** Whether its store could take the messages of a master. @default true */
  readonly canWrite?: boolean | undefined
}

const UNKNOWN_PROGRESS: Candidate = Object.freeze({
  heardEpoch: undefined,
  epoch: 0,
  maxOffset: 0,
  priority: Number.MAX_SAFE_INTEGER,
})

/** The brokers of a group that send heartbeats, by id. */
export type Candidates = ReadonlyMap<number, Candidate>

/** A broker's application for an id. */
export interface IdApplication {
  readonly cluster: string
  readonly brokerId: number
  readonly address: string
  /** Proves that a repeated application comes from the same broker. */
  readonly checkCode: string
}

/** Gives a new broker its id. The first one makes the group. */
export function applyBrokerId(
  state: GroupState | undefined,
  { cluster, brokerId, address, checkCode }: IdApplication,
): GroupState | Refusal {
  if (state === undefined && brokerId !== FIRST_BROKER_ID) {
    const why = `the first broker of a group gets the id ${FIRST_BROKER_ID}, not ${brokerId}`
    return new Refusal(ResponseCode.CONTROLLER_BROKER_ID_INVALID, why)
  }
  const group = state ?? emptyGroup(cluster)
  const owner = group.brokers.get(brokerId)
  if (owner !== undefined) {
    if (owner.code === checkCode) return group
    const why = `the id ${brokerId} belongs to the broker at ${owner.address}`
    return new Refusal(ResponseCode.CONTROLLER_BROKER_ID_INVALID, why)
  }
  const brokers = new Map(group.brokers).set(brokerId, { address, code: checkCode })
  return { ...group, brokers, next: Math.max(group.next, brokerId + 1) }
}

/** A broker that starts. */
export interface Registration {
  readonly brokerId: number
  readonly address: string
  /** Copies that its acknowledged messages must have; undefined if it does not say. */
  readonly inSyncMin: number | undefined
  /** Whether the end of its log may be missing, as after a power loss with asynchronous flush. */
  readonly mayLackMessages: boolean
}

/**
 * Admits a member that has its id from an earlier controller, if this one does not know
 * the group or has adopted it. After the election, its log must not be newer than the adopted one.
 */
export function adoptMember(
  state: GroupState | undefined,
  { cluster, brokerId, address }: Omit<IdApplication, 'checkCode'>,
  former: FormerSet,
): GroupState | undefined {
  const group = state ?? { ...emptyGroup(cluster), adopted: former }
  const { adopted } = group
  if (adopted === undefined) return state
  const isOpen = isAdopting(group)
  if (!isOpen && (group.brokers.has(brokerId) || former.epoch > adopted.epoch)) return state
  return {
    ...group,
    adopted: isOpen ? newerOf(adopted, former) : adopted,
    brokers: new Map(group.brokers).set(brokerId, { address, code: '' }),
    next: Math.max(group.next, Math.max(brokerId, ...former.set) + ABSENT_IDS_MAX),
  }
}

/** Records of the same set differ by the members that its master was about to add. */
function newerOf(left: FormerSet, right: FormerSet): FormerSet {
  const order = left.epoch - right.epoch || left.setEpoch - right.setEpoch
  if (order !== 0) return order > 0 ? left : right
  return { ...left, set: [...new Set([...left.set, ...right.set])] }
}

/** Whether the group comes from an earlier controller, and has had no master here. */
export function isAdopting({ adopted, epoch }: GroupState): boolean {
  return adopted !== undefined && epoch === 0
}

/**
 * Elects the first master of an adopted group, when all members of the newest known set are alive.
 * Only one of them could have led a later set, so there was none.
 * @param named by an administrator, who gives up the absent members
 */
function electAdopted(state: GroupState, live: Candidates, named?: number): GroupState | Refusal {
  const { epoch, set } = state.adopted!
  const refused = (why: string) => new Refusal(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED, why)
  const present = [...state.brokers.keys()].filter((id) => live.has(id))
  const absent = set.filter((id) => !present.includes(id))
  const master = named ?? (absent.length === 0 ? bestOf(set, live) : undefined)
  if (master === undefined) {
    const why =
      set.length === 0
        ? 'its last in-sync set is unknown'
        : `waits for broker ${absent.join(', ')} of its last in-sync set`
    const advice = 'see "Moving to a new controller" in the manual'
    return refused(`the group comes from another controller, and ${why}: ${advice}`)
  }
  if (!present.includes(master)) return refused(`broker ${master} is not alive`)
  const best = bestOf(present, live)!
  const [own, longest] = [live.get(master)!, live.get(best)!]
  if (named !== undefined && (longest.epoch > own.epoch || longest.maxOffset > own.maxOffset)) {
    return refused(`broker ${best} has messages that broker ${master} lacks`)
  }
  return ledBy({ ...state, epoch }, master, [master])
}

/** Registers a broker that has an id. */
export function registerBroker(
  state: GroupState | undefined,
  { brokerId, address, inSyncMin, mayLackMessages }: Registration,
  live: Candidates,
): GroupState | Refusal {
  const known = state?.brokers.get(brokerId)
  if (state === undefined || known === undefined) {
    const why = `no broker of the group has applied for the id ${brokerId}`
    return new Refusal(ResponseCode.CONTROLLER_BROKER_NEED_TO_BE_REGISTERED, why)
  }
  const min = inSyncMin ?? state.min
  const isSame = known.address === address && min === state.min
  const brokers = new Map(state.brokers).set(brokerId, { ...known, address })
  const registered = isSame ? state : { ...state, min, brokers }
  if (mayLackMessages) return withoutMessages(registered, brokerId, live)
  // A restarted master does not know which sets it asked for: they are refused from now on.
  return state.master === brokerId ? { ...registered, setEpoch: state.setEpoch + 1 } : registered
}

/**
 * Takes a broker that may have lost messages out of the set. The epoch rises even if it was not in
 * the set: the master may still count reports that the broker sent before it lost them, and the new
 * epoch makes all brokers connect anew.
 */
function withoutMessages(state: GroupState, brokerId: number, live: Candidates): GroupState {
  if (state.epoch === 0) return state
  const others = state.set.filter((id) => id !== brokerId)
  // The last member stays: no other broker is known to have more.
  const set = others.length === 0 ? state.set : others
  const isLed = state.master !== undefined && set.includes(state.master)
  const master = isLed ? state.master : bestOf(set, live)
  return { ...state, set, master, epoch: state.epoch + 1, setEpoch: state.setEpoch + 1 }
}

/**
 * Takes a master out of the set that has lost messages without noticing, as after a restore from a
 * backup. Only a member of the set can prove it: that one also has all that this master
 * acknowledged.
 * @returns the same state when nobody does
 */
export function deposeLacking(state: GroupState, live: Candidates): GroupState {
  const { master, set, epoch } = state
  const isProven = set.some((id) => id !== master && live.get(id)?.lackingEpoch === epoch)
  return master !== undefined && isProven ? withoutMessages(state, master, live) : state
}

/** The removal of brokers that are lost for good. */
export interface Removal {
  /** Undefined for all. */
  readonly ids: readonly number[] | undefined
  /** Whether to remove brokers that live, too. */
  readonly evenLiving: boolean
}

/**
 * Forgets brokers. If none is left that has all messages, the others may lead without them: an
 * administrator has decided that they are lost.
 */
export function removeBrokers(
  state: GroupState | undefined,
  { ids, evenLiving }: Removal,
  live: Candidates,
): GroupState | Refusal {
  if (state === undefined) return invalidRemoval('no broker of this name has registered')
  if (isAdopting(state)) return invalidRemoval('the group needs a master first (electMaster)')
  const removed = ids ?? [...state.brokers.keys()]
  const living = removed.find((id) => live.has(id))
  if (living !== undefined && !evenLiving) return invalidRemoval(`broker ${living} is still alive`)
  const brokers = new Map([...state.brokers].filter(([id]) => !removed.includes(id)))
  const complete = state.set.filter((id) => brokers.has(id))
  const set = complete.length > 0 ? complete : [...brokers.keys()]
  const master = state.master !== undefined && set.includes(state.master) ? state.master : undefined
  const next = brokers.size === 0 ? FIRST_BROKER_ID : state.next
  const { epoch, setEpoch } = state
  // A removed broker must not be adopted again.
  const { adopted: _, ...kept } = state
  const rest = { ...kept, brokers, set, master, next, epoch: epoch + 1, setEpoch: setEpoch + 1 }
  return complete.length > 0 ? rest : { ...rest, forcedEpoch: rest.epoch }
}

function invalidRemoval(why: string): Refusal {
  return new Refusal(ResponseCode.CONTROLLER_INVALID_CLEAN_BROKER_METADATA, why)
}

/** Makes the broker that asks the first master of its group. */
export function electFirst(state: GroupState, brokerId: number): GroupState | Refusal {
  if (state.set.length > 0) {
    return new Refusal(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED, 'the group had a master before')
  }
  if (!state.brokers.has(brokerId)) {
    const why = `the group has no broker ${brokerId}`
    return new Refusal(ResponseCode.CONTROLLER_BROKER_NEED_TO_BE_REGISTERED, why)
  }
  const { epoch, setEpoch } = state
  return { ...state, master: brokerId, epoch: epoch + 1, set: [brokerId], setEpoch: setEpoch + 1 }
}

/**
 * Whether the group has a master that lives. It does when a slave hears it, although it sends no
 * heartbeats: then only its link to the controller is broken.
 */
export function hasLiveMaster({ master, epoch }: GroupState, live: Candidates): boolean {
  if (master === undefined) return false
  return live.has(master) || [...live.values()].some(({ heardEpoch }) => heardEpoch === epoch)
}

/** Replaces a lost master by the best live member of the set. */
export function replaceMaster(state: GroupState, live: Candidates): GroupState | Refusal {
  if (isAdopting(state)) return electAdopted(state, live)
  const { master } = state
  const successor = bestOf(
    state.set.filter((id) => id !== master),
    live,
  )
  if (successor === undefined) {
    const why = `none of the brokers ${state.set.join(', ')} (the in-sync set) is alive`
    return new Refusal(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED, why)
  }
  return ledBy(state, successor, setWithout(state, master))
}

/**
 * The set without a broker that is gone. With fewer copies than `min`, the next loss could be one
 * too many: then it stays in.
 */
function setWithout(state: GroupState, gone: number | undefined): readonly number[] {
  const others = state.set.filter((id) => id !== gone)
  return others.length >= Math.max(state.min, defaultMinOf(state)) ? others : state.set
}

/** A request for an election. */
export interface ElectionRequest {
  /** The broker that asks, or that an administrator names. */
  readonly brokerId: number
  readonly isNamed: boolean
  /** A master that stops, and hands over before. @default none */
  readonly leaving?: number | undefined
}

/** Elects a master when the group has none. The same state means that the present one stays. */
export function elect(
  state: GroupState | undefined,
  { brokerId, isNamed, leaving }: ElectionRequest,
  live: Candidates,
): GroupState | Refusal {
  if (state === undefined) {
    const why = 'no broker of this name has registered'
    return new Refusal(ResponseCode.CONTROLLER_BROKER_NEED_TO_BE_REGISTERED, why)
  }
  if (isAdopting(state)) return electAdopted(state, live, isNamed ? brokerId : undefined)
  if (isNamed) return handOver(state, brokerId, live, leaving)
  if (state.set.length === 0) return electFirst(state, brokerId)
  // Its first heartbeat may still be under way.
  const all = live.has(brokerId) ? live : new Map(live).set(brokerId, UNKNOWN_PROGRESS)
  return hasLiveMaster(state, all) ? state : replaceMaster(state, all)
}

/**
 * Hands the group over to the broker that an administrator names, or a master that stops.
 * @param leaving the broker that nobody has to wait for from now on
 */
export function handOver(
  state: GroupState,
  brokerId: number,
  live: Candidates,
  leaving?: number,
): GroupState | Refusal {
  if (state.master === brokerId && live.has(brokerId)) return state
  if (leaving !== undefined && live.get(brokerId)?.canWrite === false) {
    return new Refusal(
      ResponseCode.CONTROLLER_ELECT_MASTER_FAILED,
      `broker ${brokerId} cannot write`,
    )
  }
  if (state.set.includes(brokerId) && live.has(brokerId)) {
    return ledBy(state, brokerId, setWithout(state, leaving))
  }
  const why = `broker ${brokerId} is not alive, or may lack messages`
  return new Refusal(ResponseCode.CONTROLLER_ELECT_MASTER_FAILED, why)
}

/** A master's request to change the set. */
export interface SetChange {
  readonly master: number
  readonly epoch: number
  /** The epoch of the set that the master knows. */
  readonly setEpoch: number
  readonly set: readonly number[]
}

/**
 * Changes the set. A request for the present set is granted, too: with the set's new epoch, earlier
 * requests that are still under way come too late.
 */
export function alterSet(
  state: GroupState | undefined,
  change: SetChange,
  live: Candidates,
): GroupState | Refusal {
  const refusal = flawOf(state, change, live)
  if (refusal !== undefined || state === undefined) return refusal ?? unknownGroup()
  const set = [...new Set(change.set)].sort((left, right) => left - right)
  return { ...state, set, setEpoch: state.setEpoch + 1 }
}

function flawOf(
  state: GroupState | undefined,
  { master, epoch, setEpoch, set }: SetChange,
  live: Candidates,
): Refusal | undefined {
  if (state === undefined) return unknownGroup()
  if (state.master !== master) {
    const why = `the master is ${state.master ?? 'not elected'}, not ${master}`
    return new Refusal(ResponseCode.CONTROLLER_INVALID_MASTER, why)
  }
  if (state.epoch !== epoch) {
    const why = `the master's epoch is ${state.epoch}, not ${epoch}`
    return new Refusal(ResponseCode.CONTROLLER_FENCED_MASTER_EPOCH, why)
  }
  if (state.setEpoch !== setEpoch) {
    const why = `the epoch of the set is ${state.setEpoch}, not ${setEpoch}`
    return new Refusal(ResponseCode.CONTROLLER_FENCED_SYNC_STATE_SET_EPOCH, why)
  }
  for (const id of set) {
    if (!state.brokers.has(id)) {
      return new Refusal(ResponseCode.CONTROLLER_INVALID_REPLICAS, `there is no broker ${id}`)
    }
    if (!state.set.includes(id) && !live.has(id)) {
      return new Refusal(ResponseCode.CONTROLLER_BROKER_NOT_ALIVE, `broker ${id} is not alive`)
    }
  }
  const size = new Set(set).size
  if (set.includes(master) && (size >= state.min || size >= state.set.length)) return undefined
  const why = `the set needs the master and ${state.min} members`
  return new Refusal(ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED, why)
}

function unknownGroup(): Refusal {
  const why = 'no broker of this name has registered'
  return new Refusal(ResponseCode.CONTROLLER_ALTER_SYNC_STATE_SET_FAILED, why)
}

function emptyGroup(cluster: string): GroupState {
  const next = FIRST_BROKER_ID
  const brokers = new Map()
  return { cluster, master: undefined, epoch: 0, set: [], setEpoch: 0, min: 1, next, brokers }
}

function ledBy(state: GroupState, master: number, set: readonly number[]): GroupState {
  const { epoch, setEpoch } = state
  return { ...state, master, set, epoch: epoch + 1, setEpoch: setEpoch + 1 }
}

/** Sorts a replica that could serve consumers at once before one that has to catch up first. */
export function compareBacklogs(
  left: Pick<Candidate, 'backlogBytes'> | undefined,
  right: Pick<Candidate, 'backlogBytes'> | undefined,
): number {
  const steps = (bytes = 0): number => Math.floor(bytes / BACKLOG_STEP_BYTES)
  return steps(left?.backlogBytes) - steps(right?.backlogBytes)
}

/** The live broker among `ids` that should lead; undefined when none of them lives. */
function bestOf(ids: readonly number[], live: Candidates): number | undefined {
  const candidates = ids.flatMap((id) => {
    const candidate = live.get(id)
    return candidate === undefined ? [] : [{ id, ...candidate }]
  })
  candidates.sort(
    (left, right) =>
      // Java's masters may acknowledge messages that another member of the set lacks.
      Number(left.heardEpoch === undefined) - Number(right.heardEpoch === undefined) ||
      right.epoch - left.epoch ||
      // Otherwise the other one would have to cut its log, and sends may have to wait for it.
      right.maxOffset - left.maxOffset ||
      Number(left.canWrite === false) - Number(right.canWrite === false) ||
      compareBacklogs(left, right) ||
      left.priority - right.priority ||
      left.id - right.id,
  )
  return candidates[0]?.id
}
