/**
 * The rules for the consumers of lite topics. Nothing here does I/O or reads a clock. Times are the
 * caller's own monotonic ones, and are never compared with those of another host.
 *
 * 1. A broker delivers only under a subscription that it knows to be current. So a new master has
 *    none, and a name that it learns of late, or had before a pause, waits for the client's next
 *    repetition. A change that ends deliveries needs the name's home: {@link needsHome}.
 * 2. Brokers number the adds of an exclusive group as they arrive, and all follow the highest
 *    number: {@link versionOf}. A repetition is no add, and evicts nobody. An evicted client that
 *    goes on repeating a name gets it back once it is free.
 * 3. A failing member takes no more than its {@link Share}.
 * 4. The requests of both protocols end in {@link Subscriptions}.
 *
 *     request            in a shared group       in an exclusive group
 *     adds a name        subscribes              also evicts the holder, unless that came later
 *     adds a name late   reserves it             the same, without a notice
 *     repeats its set    subscribes to each      except to those of others
 */

/**
 * A client changes its own set after the response. A repetition that it sends until then lacks the
 * change, and must not undo it.
 */
export const CROSSING_MS = 5_000
/** A relayed add may arrive again for so long, through another address of its client. */
export const COPIES_MS = 1_000
/** After a longer pause, name servers may have dropped the broker, so that it missed changes. */
export const PAUSE_MS = 5_000
/** The requests that have waited for the end of a pause arrive within this time. */
const BACKLOG_MS = 1_000
/** A client with evictions of an earlier master waits this long for its successors to return. */
const SUCCESSOR_MS = 60_000
/** Brokers pass on no add later than this. Older versions may be of brokers that have restarted. */
export const ORDERED_MS = 130_000
/** A higher version would leave no room for later ones, and counts as none. */
const VERSION_MAX = 2 ** 52
/** Longest time for which a failure holds back other messages. */
const FAILURE_MS_MAX = 1_000
const NOBODY: readonly never[] = []

/** How the clients of a group subscribe to lite topics. */
export interface LiteRules {
  /** A new subscriber of a name evicts the earlier one. */
  readonly isExclusive: boolean
  /** Whether the group returns to the first message after an eviction, or an unsubscription. */
  readonly resetsAtEviction: boolean
  readonly resetsAtRemoval: boolean
  /** Most names of one client. */
  readonly quota: number
}

/**
 * Whether a relayed change fails while the master of its name's home does not respond. That master
 * would go on delivering, and Apache's clients acknowledge whatever they get.
 */
export function needsHome(action: string, isExclusive: boolean): boolean {
  return action === 'PARTIAL_REMOVE' || (action === 'PARTIAL_ADD' && isExclusive)
}

/**
 * The version of an add that goes to several brokers. Its home alone cannot number it: after a
 * restart, only the others know the last number.
 * @param offers the results of {@link Subscriptions.nextVersion}, at each broker that responds
 * @returns undefined without any
 */
export function versionOf(offers: readonly (number | undefined)[]): number | undefined {
  const valid = offers.filter(isVersion)
  return valid.length === 0 ? undefined : Math.max(...valid)
}

/** A client's request for names. */
export interface Claim {
  /** Where the group starts in each; undefined for its offset. */
  readonly offsets?: ReadonlyMap<string, number | undefined>
  /** See {@link versionOf}. Without one, the order of arrival counts. */
  readonly version?: number | undefined
  readonly isLate: boolean
}

interface Holding {
  /** Of its last add. It counts until the time below, and not at all for a repeated name. */
  version: number
  orderedUntilMs: number
  /** When its last add arrived, unless that was late or has waited for the end of a pause. */
  addedMs: number | undefined
  /** Otherwise the name is only reserved: the client may have given it up. */
  isCurrent: boolean
}

export interface Subscriber<Link> {
  /** In the {@link EvictionTable}. */
  readonly key: string
  /** The caller's own. */
  readonly link: Link
  readonly names: Map<string, Holding>
  /** When it has added, removed or lost names within {@link CROSSING_MS}, oldest first. */
  readonly changes: Map<string, number>
  /** When it is to learn of evictions that another add of its own may yet undo. */
  readonly notices: Map<string, number>
  /** Whether brokers pass its changes on, so that it does not know which ones have missed any. */
  isRelayed: boolean
  /** False while it may have names that only an earlier master knew. */
  isComplete: boolean
  /** Until then, its repetitions bring back no name that it has lost. */
  readonly barredUntilMs: number
}

/** The names that each client has lost and still repeats. They outlast the master. */
export interface EvictionTable {
  of(key: string): ReadonlySet<string>
  add(key: string, name: string, countMax: number): void
  remove(key: string, name: string): void
  removeClient(key: string): void
}

/** What the rules ask of their broker. */
export interface Effects<Link> {
  readonly evictions: EvictionTable
  /** Of all groups. */
  readonly totals: { subscriptionCount: number }
  /** Deliveries of a name to a client may begin, or must end. */
  onCurrent(link: Link, name: string): void
  onOutdated(link: Link, name: string): void
  onEvicted(link: Link, name: string): void
  /** The group continues at this offset. */
  onStart(name: string, offset: number): void
}

/** The subscriptions of one group, at one master. */
export class Subscriptions<Link> {
  readonly #effects: Effects<Link>
  readonly #clients = new Set<Subscriber<Link>>()
  readonly #byName = new Map<string, readonly Subscriber<Link>[]>()
  #version = 0
  #backlogUntilMs = Number.NEGATIVE_INFINITY

  constructor(effects: Effects<Link>) {
    this.#effects = effects
  }

  /** The names that have subscribers. */
  get names(): Iterable<string> {
    return this.#byName.keys()
  }

  subscribersOf(name: string): readonly Subscriber<Link>[] {
    return this.#byName.get(name) ?? NOBODY
  }

  /** A version above that of every add so far. It has no other effect, also if it is read late. */
  nextVersion(): number {
    return ++this.#version
  }

  /** @param isComplete see {@link Subscriber.isComplete} */
  enter(key: string, link: Link, isComplete: boolean, nowMs: number): Subscriber<Link> {
    const hasLost = this.#effects.evictions.of(key).size > 0
    const client: Subscriber<Link> = {
      key,
      link,
      names: new Map(),
      changes: new Map(),
      notices: new Map(),
      isRelayed: false,
      isComplete,
      barredUntilMs: hasLost ? nowMs + SUCCESSOR_MS : nowMs,
    }
    this.#clients.add(client)
    return client
  }

  leave(client: Subscriber<Link>): void {
    for (const name of client.names.keys()) this.#unlink(client, name)
    this.#clients.delete(client)
    this.#effects.evictions.removeClient(client.key)
  }

  add(
    client: Subscriber<Link>,
    names: Iterable<string>,
    rules: LiteRules,
    claim: Claim,
    nowMs: number,
  ): void {
    const version = isVersion(claim.version) ? claim.version : this.nextVersion()
    this.#version = Math.max(this.#version, version)
    const addedMs = claim.isLate || nowMs < this.#backlogUntilMs ? undefined : nowMs
    const isCurrent = !claim.isLate && !this.#isBacklog(client, nowMs)
    for (const name of names) {
      const holding = { version, orderedUntilMs: nowMs + ORDERED_MS, addedMs, isCurrent }
      this.#add(client, name, holding, rules, claim.offsets?.get(name), nowMs)
    }
  }

  remove(client: Subscriber<Link>, name: string, rules: LiteRules, nowMs: number): void {
    const has = client.names.has(name)
    if (rules.resetsAtRemoval && (has || this.#mayHaveHad(client, name))) {
      this.#effects.onStart(name, 0)
    }
    noteChange(client, name, nowMs)
    client.notices.delete(name)
    if (has) this.#unlink(client, name)
  }

  /**
   * The first half of a repetition.
   * @returns the names that the client lacks and may have, for {@link restore}
   */
  keepOnly(
    client: Subscriber<Link>,
    names: ReadonlySet<string>,
    rules: LiteRules,
    nowMs: number,
  ): string[] {
    if (this.#isBacklog(client, nowMs)) return []
    const { evictions } = this.#effects
    const { changes, key } = client
    for (const [name, holding] of client.names) {
      if (names.has(name)) this.#confirm(client, name, holding)
      else if (!changes.has(name)) this.#unlink(client, name)
    }
    if (!rules.isExclusive) evictions.removeClient(key)
    const lost = evictions.of(key)
    for (const name of lost) if (!names.has(name) && !changes.has(name)) evictions.remove(key, name)
    const isBarred = nowMs < client.barredUntilMs
    const added: string[] = []
    for (const name of names) {
      if (client.names.has(name)) continue
      const [holder] = rules.isExclusive ? this.subscribersOf(name) : NOBODY
      if (holder !== undefined) this.#deny(client, name, holder, rules)
      else if (!changes.has(name) && !(isBarred && lost.has(name))) added.push(name)
    }
    client.isComplete = true
    return added
  }

  restore(client: Subscriber<Link>, names: readonly string[]): void {
    for (const name of names) {
      this.#link(client, name, {
        version: 0,
        orderedUntilMs: 0,
        addedMs: undefined,
        isCurrent: true,
      })
    }
  }

  /** The broker has not run for {@link PAUSE_MS}, and its parent topic has other brokers. */
  onPause(nowMs: number): void {
    this.#backlogUntilMs = nowMs + BACKLOG_MS
    for (const client of this.#clients) {
      for (const [name, holding] of client.names) {
        holding.addedMs = undefined
        if (!client.isRelayed) continue
        holding.isCurrent = false
        this.#effects.onOutdated(client.link, name)
      }
    }
  }

  /** Call it about every second. */
  tick(nowMs: number): void {
    for (const { changes, link, notices } of this.#clients) {
      for (const [name, changedMs] of changes) {
        if (nowMs - changedMs < CROSSING_MS) break
        changes.delete(name)
      }
      for (const [name, dueMs] of notices) {
        if (dueMs <= nowMs && notices.delete(name)) this.#effects.onEvicted(link, name)
      }
    }
  }

  /** A copy of an add moves no offset: behind several addresses, a request arrives repeatedly. */
  #add(
    client: Subscriber<Link>,
    name: string,
    holding: Holding,
    rules: LiteRules,
    offset: number | undefined,
    nowMs: number,
  ): void {
    const { addedMs, isCurrent } = holding
    const known = client.names.get(name)
    if (known !== undefined) {
      known.version = Math.max(versionAt(known, nowMs), holding.version)
      known.orderedUntilMs = holding.orderedUntilMs
      if (!isCurrent) return
      if (!known.isCurrent && offset !== undefined) this.#effects.onStart(name, offset)
      known.addedMs = addedMs
      noteChange(client, name, nowMs)
      return this.#confirm(client, name, known)
    }
    const holders = rules.isExclusive ? this.subscribersOf(name) : NOBODY
    const evict = (loser: Subscriber<Link>, lost: Holding) => {
      this.#evict(loser, name, rules, nowMs)
      // The brokers that got a delayed add in time have sent the notice, if it was due.
      if (addedMs === undefined) return
      // A direct add may have waited for this broker, and overtaken a later one of the loser.
      this.#notify(loser, name, client.isRelayed ? lost.addedMs : nowMs, nowMs)
    }
    const isLater = ({ key, names }: Subscriber<Link>) => {
      const version = versionAt(names.get(name)!, nowMs)
      // Simultaneous adds can get the same version. All brokers then prefer the same client.
      return version > holding.version || (version === holding.version && key > client.key)
    }
    if (holders.some(isLater)) return evict(client, holding)
    const start = offset ?? (rules.resetsAtEviction && holders.length > 0 ? 0 : undefined)
    if (start !== undefined) this.#effects.onStart(name, start)
    for (const holder of holders) evict(holder, holder.names.get(name)!)
    // After a late add, the next repetition decides.
    if (isCurrent) noteChange(client, name, nowMs)
    else client.changes.delete(name)
    this.#link(client, name, holding)
  }

  #evict(client: Subscriber<Link>, name: string, rules: LiteRules, nowMs: number): void {
    if (client.names.has(name)) this.#unlink(client, name)
    noteChange(client, name, nowMs)
    this.#effects.evictions.add(client.key, name, rules.quota)
  }

  /** @param sinceMs from when another add of the client may be on its way */
  #notify(
    client: Subscriber<Link>,
    name: string,
    sinceMs: number | undefined,
    nowMs: number,
  ): void {
    const dueMs = client.isRelayed && sinceMs !== undefined ? sinceMs + COPIES_MS : nowMs
    if (dueMs > nowMs) client.notices.set(name, dueMs)
    else this.#effects.onEvicted(client.link, name)
  }

  /** A client repeats a name that another one holds. */
  #deny(client: Subscriber<Link>, name: string, holder: Subscriber<Link>, rules: LiteRules): void {
    const { evictions } = this.#effects
    const isLost = evictions.of(client.key).has(name)
    if (client.changes.has(name)) {
      // Agena's client asks like this about a notice that has crossed its add.
      if (isLost && !client.isRelayed) this.#effects.onEvicted(client.link, name)
    } else if (!isLost) {
      // The holder came before this master knew whom it evicts. Only its add proves it the later.
      evictions.add(client.key, name, rules.quota)
      const isLater = holder.names.get(name)!.addedMs !== undefined
      if (isLater && !client.isComplete) this.#effects.onEvicted(client.link, name)
    }
  }

  #isBacklog({ isRelayed }: Subscriber<Link>, nowMs: number): boolean {
    return isRelayed && nowMs < this.#backlogUntilMs
  }

  /** Whether an earlier master may have had this subscription, and nothing has ended it since. */
  #mayHaveHad({ changes, isComplete, key }: Subscriber<Link>, name: string): boolean {
    if (isComplete || changes.has(name) || this.#byName.has(name)) return false
    return !this.#effects.evictions.of(key).has(name)
  }

  #confirm(client: Subscriber<Link>, name: string, holding: Holding): void {
    if (holding.isCurrent) return
    holding.isCurrent = true
    this.#effects.onCurrent(client.link, name)
  }

  #link(client: Subscriber<Link>, name: string, holding: Holding): void {
    client.names.set(name, holding)
    client.notices.delete(name)
    this.#effects.evictions.remove(client.key, name)
    this.#byName.set(name, this.subscribersOf(name).concat(client))
    this.#effects.totals.subscriptionCount += 1
    if (holding.isCurrent) this.#effects.onCurrent(client.link, name)
  }

  #unlink(client: Subscriber<Link>, name: string): void {
    const others = this.subscribersOf(name).filter((one) => one !== client)
    if (others.length === 0) this.#byName.delete(name)
    else this.#byName.set(name, others)
    client.names.delete(name)
    this.#effects.totals.subscriptionCount -= 1
    this.#effects.onOutdated(client.link, name)
  }
}

/**
 * The work that a member has taken from one broker. A failed message goes back to that broker at
 * once, but counts during its pause, or failing would win a larger share.
 */
export class Share {
  /** The messages that are in the listener, or could be. */
  dueCount = 0
  #failures: { readonly count: number; readonly untilMs: number }[] = []

  noteFailure(count: number, pauseMs: number, nowMs: number): void {
    this.#failures.push({ count, untilMs: nowMs + Math.min(pauseMs, FAILURE_MS_MAX) })
  }

  /** The listener works, so the failures were those of their messages. */
  noteSuccess(): void {
    this.#failures.length = 0
  }

  countAt(nowMs: number): number {
    this.#failures = this.#failures.filter(({ untilMs }) => untilMs > nowMs)
    return this.#failures.reduce((sum, { count }) => sum + count, this.dueCount)
  }

  /** When {@link countAt} falls by itself; infinite if it does not. */
  get fallsAtMs(): number {
    return Math.min(...this.#failures.map(({ untilMs }) => untilMs))
  }
}

function isVersion(version: number | undefined): version is number {
  return Number.isInteger(version) && version! > 0 && version! < VERSION_MAX
}

function versionAt({ orderedUntilMs, version }: Holding, nowMs: number): number {
  return nowMs < orderedUntilMs ? version : 0
}

function noteChange<Link>({ changes }: Subscriber<Link>, name: string, nowMs: number): void {
  changes.delete(name)
  changes.set(name, nowMs)
}
