/**
 * Goal: a name is delivered only to a client that wants it, and ends with its last subscriber.
 * Method: simulated brokers and clients apply the rules through seeded faults, with calls that
 * interleave. An oracle knows which adds have succeeded last. Each broker has a clock of its own.
 */
import { expect, test } from 'vitest'
import {
  type Claim,
  type LiteRules,
  needsHome,
  ORDERED_MS,
  PAUSE_MS,
  Share,
  type Subscriber,
  Subscriptions,
  versionOf,
} from '../../../net/protocol/lite-rules.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const NAMES = ['ann', 'bo', 'cy']
const SEED_COUNT = 40
const REPETITION_MS = 30_000

/** Java's client sends a change to two addresses. That of Node.js ignores evictions. */
class Client {
  readonly names = new Set<string>()
  /** Its last change of these has failed, so it does not know their state. */
  readonly unsure = new Set<string>()
  /** Of Agena's client: the versions of the adds to which each broker has not responded. */
  readonly adds = new Map<Broker, Map<string, number | undefined>>()
  readonly key: string
  readonly isRelayed: boolean

  constructor(key: string) {
    this.key = key
    this.isRelayed = !key.startsWith('agena')
  }

  addsAt(broker: Broker): Map<string, number | undefined> {
    return this.adds.getOrInsertComputed(broker, () => new Map())
  }

  onEvicted(broker: Broker, name: string): void {
    if (!this.key.startsWith('node') && !this.addsAt(broker).has(name)) this.names.delete(name)
  }
}

class Broker {
  /** Name servers still list a paused broker, but not a dropped one. */
  state: 'up' | 'down' | 'paused' | 'dropped' = 'up'
  subscriptions!: Subscriptions<Client>
  /** The changes that others have missed. They end with this process. */
  readonly missed = new Map<Broker, (() => void)[]>()
  /** The requests that wait for the end of a pause, by connection. */
  readonly backlog = new Map<object, (() => void)[]>()
  nowMs: number
  leftMs = 0
  /** The highest version of an add since its start. */
  version = 0
  readonly #rules: LiteRules
  readonly #clients = new Map<Client, Subscriber<Client>>()
  readonly #lost = new Map<string, Set<string>>()

  constructor(rules: LiteRules, nowMs: number) {
    this.#rules = rules
    this.nowMs = nowMs
    this.start()
  }

  start(): void {
    const of = (key: string) => this.#lost.getOrInsertComputed(key, () => new Set())
    const nothing = () => undefined
    this.state = 'up'
    this.version = 0
    this.#clients.clear()
    this.missed.clear()
    this.subscriptions = new Subscriptions<Client>({
      evictions: {
        of,
        add: (key, name) => of(key).add(name),
        remove: (key, name) => of(key).delete(name),
        removeClient: (key) => of(key).clear(),
      },
      totals: { subscriptionCount: 0 },
      onEvicted: (client, name) => client.onEvicted(this, name),
      onCurrent: nothing,
      onOutdated: nothing,
      onStart: nothing,
    })
  }

  consumersOf(name: string): Client[] {
    const subscribers = this.subscriptions.subscribersOf(name)
    return subscribers.filter(({ names }) => names.get(name)!.isCurrent).map(({ link }) => link)
  }

  change(client: Client, action: string, name: string, claim: Claim): void {
    const { nowMs, subscriptions } = this
    this.version = Math.max(this.version, claim.version ?? 0)
    if (action === 'PARTIAL_ADD')
      subscriptions.add(this.#of(client), [name], this.#rules, claim, nowMs)
    else subscriptions.remove(this.#of(client), name, this.#rules, nowMs)
  }

  repeat(client: Client): void {
    const { nowMs, subscriptions } = this
    for (const [name, version] of client.addsAt(this)) {
      if (client.names.has(name))
        this.change(client, 'PARTIAL_ADD', name, { version, isLate: false })
    }
    client.adds.delete(this)
    const added = subscriptions.keepOnly(
      this.#of(client),
      new Set(client.names),
      this.#rules,
      nowMs,
    )
    subscriptions.restore(this.#of(client), added)
  }

  #of(client: Client): Subscriber<Client> {
    const enter = () => this.subscriptions.enter(client.key, client, false, this.nowMs)
    return Object.assign(this.#clients.getOrInsertComputed(client, enter), {
      isRelayed: client.isRelayed,
    })
  }
}

/** Yields wherever another call may come between. @returns whether the call has succeeded */
type Call = Generator<void, boolean>

class Cluster {
  readonly clients = ['agena', 'java', 'node'].flatMap((kind) =>
    [1, 2].map((at) => new Client(kind + at)),
  )
  readonly brokers: Broker[]
  /** The oracle: the clients whose adds have succeeded last, until one of them unsubscribes. */
  readonly latest = new Map<string, Client[]>()
  /** Whether a broker may have lost an eviction for good, together with its process. */
  mayHaveLostEvictions = false
  readonly random: SeededRandom
  readonly isExclusive: boolean
  #nowMs = 0
  #lastAdd = { version: 0, atMs: 0 }

  constructor(random: SeededRandom, isExclusive: boolean) {
    const rules = { isExclusive, resetsAtEviction: false, resetsAtRemoval: false, quota: 10 }
    this.random = random
    this.isExclusive = isExclusive
    this.brokers = NAMES.map(() => new Broker(rules, random.below(100_000_000)))
  }

  get running(): Broker[] {
    return this.brokers.filter(({ state }) => state === 'up')
  }

  /** The rules assume that a broker which runs has seen the last add, while its version counts. */
  canSpare(broker: Broker): boolean {
    const { atMs, version } = this.#lastAdd
    const knows = (one: Broker) => one !== broker && one.version >= version
    return this.#nowMs - atMs > ORDERED_MS || this.running.some(knows)
  }

  homeOf(name: string): Broker {
    return this.brokers[NAMES.indexOf(name)]!
  }

  pass(ms: number): void {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1000) {
      const [stepMs, beforeMs] = [Math.min(leftMs, 1000), this.#nowMs]
      this.#nowMs += stepMs
      for (const broker of this.brokers) broker.nowMs += stepMs
      for (const broker of this.running) broker.subscriptions.tick(broker.nowMs)
      if (beforeMs % REPETITION_MS <= this.#nowMs % REPETITION_MS) continue
      for (const client of this.#shuffled(this.clients)) this.#repeat(client)
    }
  }

  /** The same change by several clients at once. Clients send none that changes nothing. */
  change(action: string, name: string, clients: readonly Client[]): void {
    const isAdd = action === 'PARTIAL_ADD'
    const callers = [...new Set(clients)].filter(({ names }) => names.has(name) !== isAdd)
    const results = this.#interleave(callers.map((one) => this.#callOf(one, action, name)))
    let next = results.next()
    while (!next.done) next = results.next()
    const version = Math.max(...this.running.map((one) => one.version))
    if (isAdd) this.#lastAdd = { version, atMs: this.#nowMs }
    const succeeded = callers.filter((_, at) => next.value[at])
    if (isAdd && succeeded.length > 0) this.latest.set(name, succeeded)
    if (!isAdd && callers.some((one) => this.latest.get(name)?.includes(one)))
      this.latest.delete(name)
    // Agena's client asks about the notices that have crossed its add.
    for (const client of callers) if (!client.isRelayed) this.#repeat(client)
  }

  /** @param check is called before the broker learns what it has missed from the others */
  bringBack(broker: Broker, check: () => void): void {
    if (broker.state === 'down') broker.start()
    else if (broker.nowMs - broker.leftMs > PAUSE_MS) broker.subscriptions.onPause(broker.nowMs)
    broker.state = 'up'
    for (const request of this.#shuffled([...broker.backlog.values()]).flat()) request()
    broker.backlog.clear()
    check()
    for (const other of this.#shuffled(this.running)) {
      for (const change of other.missed.get(broker)?.splice(0) ?? []) change()
    }
    for (const client of this.#shuffled(this.clients)) if (!client.isRelayed) this.#repeat(client)
  }

  #repeat(client: Client): void {
    for (const broker of this.running) broker.repeat(client)
  }

  *#callOf(client: Client, action: string, name: string): Call {
    const note = () =>
      action === 'PARTIAL_ADD' ? client.names.add(name) : client.names.delete(name)
    if (!client.isRelayed) {
      note()
      return yield* this.#sendDirectly(client, action, name)
    }
    const entries = this.#shuffled(this.running).slice(0, client.key.startsWith('java') ? 2 : 1)
    const results = yield* this.#interleave(
      entries.map((one) => this.#relay(one, client, action, name)),
    )
    const isDone = results.every(Boolean)
    if (isDone) note()
    else client.unsure.add(name)
    return isDone
  }

  *#sendDirectly(client: Client, action: string, name: string): Call {
    const isAdd = action === 'PARTIAL_ADD'
    if (isAdd) for (const broker of this.brokers) client.addsAt(broker).set(name, undefined)
    const version = yield* this.#takeVersion(action)
    for (const broker of this.#shuffled(this.brokers)) {
      const change = () => broker.change(client, action, name, { version, isLate: false })
      if (isAdd) client.addsAt(broker).set(name, version)
      if (broker.state === 'paused') broker.backlog.getOrInsert(client, []).push(change)
      if (broker.state !== 'up') continue
      change()
      yield
      client.addsAt(broker).delete(name)
    }
    return true
  }

  *#relay(entry: Broker, client: Client, action: string, name: string): Call {
    const isBlocked = needsHome(action, this.isExclusive) && this.homeOf(name).state === 'paused'
    const isNumbered = action === 'PARTIAL_ADD' && this.isExclusive
    const version = yield* this.#takeVersion(action)
    if (isBlocked && isNumbered) return false
    for (const broker of this.#shuffled(this.brokers)) {
      const change = (isLate: boolean) => () =>
        broker.change(client, action, name, { version, isLate })
      const missed = entry.missed.getOrInsert(broker, [])
      const isSent = broker.state === 'paused' && !isNumbered && missed.length === 0
      if (isSent) broker.backlog.getOrInsert(entry, []).push(change(false))
      if (broker.state === 'up') change(false)()
      else if (!isBlocked) missed.push(change(true))
      yield
    }
    return !isBlocked
  }

  *#takeVersion(action: string): Generator<void, number | undefined> {
    const offers: number[] = []
    if (action !== 'PARTIAL_ADD' || !this.isExclusive) return undefined
    for (const broker of this.#shuffled(this.running)) {
      offers.push(broker.subscriptions.nextVersion())
      yield
    }
    return versionOf(offers)
  }

  *#interleave(calls: readonly Call[]): Generator<void, boolean[]> {
    const results = new Map<Call, boolean>()
    while (results.size < calls.length) {
      const call = this.random.pick(calls.filter((one) => !results.has(one)))
      const { done, value } = call.next()
      if (done) results.set(call, value)
      yield
    }
    return calls.map((call) => results.get(call)!)
  }

  #shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items]
    return items.map(() => rest.splice(this.random.below(rest.length), 1)[0]!)
  }
}

/** Whether a client that ignores evictions may hold a name that no broker knows it has lost. */
function mayBeKept(cluster: Cluster, name: string): boolean {
  const isKept = ({ key, names }: Client) => key.startsWith('node') && names.has(name)
  return cluster.mayHaveLostEvictions && cluster.clients.some(isKept)
}

/** Agena's client gives back what it does not want. The others would acknowledge it. */
function outdatedDeliveries(cluster: Cluster): string[] {
  return NAMES.filter((name) => cluster.homeOf(name).state === 'up').flatMap((name) => {
    const latest =
      cluster.isExclusive && !mayBeKept(cluster, name) ? cluster.latest.get(name) : undefined
    const isOutdated = (one: Client) =>
      latest?.includes(one) === false || !(one.names.has(name) || one.unsure.has(name))
    const consumers = cluster.homeOf(name).consumersOf(name)
    return consumers
      .filter((one) => one.isRelayed && isOutdated(one))
      .map(({ key }) => `${name} to ${key}`)
  })
}

/** After some repetitions without a fault. */
function strandedNames(cluster: Cluster): string[] {
  return NAMES.filter((name) => {
    const subscribed = cluster.clients.filter(({ names }) => names.has(name))
    const latest = mayBeKept(cluster, name) ? undefined : cluster.latest.get(name)
    const isRight = (consumers: Client[]) => {
      if (!consumers.every((one) => subscribed.includes(one))) return false
      if (!cluster.isExclusive) return consumers.length === subscribed.length
      if (latest !== undefined) return consumers.length === 1 && latest.includes(consumers[0]!)
      return consumers.length === Math.min(1, subscribed.length)
    }
    return !cluster.brokers.every((broker) => isRight(broker.consumersOf(name)))
  })
}

/** One broker is away at a time, while the others may restart. */
function eventsOf(cluster: Cluster, story: () => string): Record<string, () => unknown> {
  const { clients, random } = cluster
  const [name, one, other] = [random.pick(NAMES), random.pick(clients), random.pick(clients)]
  const up = random.pick(cluster.running)
  const away = cluster.brokers.find(({ state }) => state !== 'up')
  const leave = (state: Broker['state'], ms: number) => {
    if (away !== undefined || !cluster.canSpare(up)) return
    Object.assign(up, { state, leftMs: up.nowMs })
    cluster.pass(ms)
  }
  const check = () => expect(outdatedDeliveries(cluster), story()).toEqual([])
  const bringBack = () => away && cluster.bringBack(away, check)
  const restart = () => {
    cluster.mayHaveLostEvictions = true
    cluster.pass(6000)
  }
  return {
    [`${one.key} adds ${name}`]: () => cluster.change('PARTIAL_ADD', name, [one]),
    [`${other.key} adds ${name} too`]: () => cluster.change('PARTIAL_ADD', name, [other]),
    [`${one.key} and ${other.key} add ${name}`]: () =>
      cluster.change('PARTIAL_ADD', name, [one, other]),
    [`${one.key} and ${other.key} remove ${name}`]: () =>
      cluster.change('PARTIAL_REMOVE', name, [one, other]),
    kill: () => leave('down', 0),
    pause: () => leave('paused', 0),
    'pause for long': () => leave('dropped', 2 * PAUSE_MS),
    'bring back': () => {
      if (away?.state === 'down') restart()
      bringBack()
    },
    'restart an endpoint': () => {
      if (!cluster.canSpare(up)) return
      restart()
      up.state = 'down'
      cluster.bringBack(up, check)
    },
    wait: () => cluster.pass(random.pick([2, 6, 31]) * 1000),
    settle: () => {
      if (away?.state === 'down') restart()
      bringBack()
      cluster.pass(5 * REPETITION_MS)
      expect(strandedNames(cluster), story()).toEqual([])
    },
  }
}

test.each([true, false])('deliveries follow the subscriptions, exclusive: %s', (isExclusive) => {
  for (let seed = firstSeed(); seed < firstSeed() + SEED_COUNT; seed += 1) {
    const cluster = new Cluster(new SeededRandom(seed), isExclusive)
    let story = `seed ${seed}`
    for (let step = 0; step < 30; step += 1) {
      const [what, happen] = cluster.random.pick(Object.entries(eventsOf(cluster, () => story)))
      story += `, ${what}`
      happen()
      expect(outdatedDeliveries(cluster), story).toEqual([])
      cluster.pass(cluster.random.pick([10, 200, 1500]))
    }
  }
})

test('a failing member keeps no more names waiting than its limit and one pop', () => {
  const [limit, popCount, stepMs] = [52, 32, 50]
  for (let seed = firstSeed(); seed < firstSeed() + 5; seed += 1) {
    const random = new SeededRandom(seed)
    const share = new Share()
    const pauseMs = random.pick([50, 300, 1000])
    const visibleMs = Array.from({ length: 300 }, () => 0)
    let failedCount = 0
    for (let nowMs = 0; nowMs < 5000; nowMs += random.below(stepMs)) {
      const ready = visibleMs.keys().filter((at) => visibleMs[at]! <= nowMs)
      const taken = share.countAt(nowMs) < limit ? [...ready.take(1 + random.below(popCount))] : []
      for (const at of taken) {
        visibleMs[at] = nowMs + pauseMs
        share.noteFailure(1, pauseMs, nowMs)
      }
      failedCount += taken.length
      const waitingCount = visibleMs.filter((ms) => ms > nowMs).length
      expect(waitingCount, `seed ${seed}`).toBeLessThan(limit + popCount)
    }
    expect(failedCount, 'it is not starved').toBeGreaterThan(3 * limit)
  }
})

test('one success shows that the failures were those of their messages', () => {
  const share = new Share()
  share.noteFailure(2, 60_000, 0)
  expect([share.countAt(999), share.fallsAtMs]).toEqual([2, 1000])
  share.noteSuccess()
  expect([share.countAt(999), share.fallsAtMs]).toEqual([0, Number.POSITIVE_INFINITY])
})
