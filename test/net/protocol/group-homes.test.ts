/**
 * Goal: a group moves only when the rules allow it, and is rejected only while its home is down.
 * Method: simulated brokers apply the rules to one topic, through seeded faults and changes. An
 * oracle knows the layout that the operator has made, and since when each broker is down.
 */
import { expect, test } from 'vitest'
import {
  Absences,
  homeOf,
  informed,
  isAlike,
  merged,
  NO_LAYOUT,
  type Roll,
  reportOf,
  revised,
} from '../../../net/protocol/group-homes.ts'
import { decodeBody, encodeBody } from '../../../net/protocol/json-shape.ts'
import { type Member, TopicLayout } from '../../../net/protocol/topic-layout.ts'
import { firstSeed } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'

const TICK_MS = 1000
const LIMIT_MS = 60_000
const GRACE_MS = LIMIT_MS / 10
const HASHES = Array.from({ length: 24 }, (_, at) => at * 7919)

class Broker {
  layout = NO_LAYOUT
  backup = NO_LAYOUT
  absences = new Absences()
  startedMs = 0
  /** Undefined while it runs. */
  downMs: number | undefined
  writeQueueCount = 4
  readonly name: string
  address: string

  constructor(name: string, address: string) {
    this.name = name
    this.address = address
  }

  get member(): Omit<Member, 'seenMs'> {
    const { address, name, writeQueueCount } = this
    const place = { host: address, port: 1, brokerPort: 2, advertised: [], replicas: [] }
    const kind = { type: 'FIFO', routesGroups: true }
    const queues = { name, ...place, ...kind, readQueueCount: 4, writeQueueCount }
    return { address, isShard: false, queues, seenBy: undefined }
  }
}

class Cluster {
  nowMs = 1_000_000
  readonly brokers: Broker[] = []
  /** The oracle: the brokers whose queues count. */
  readonly members = new Set<Broker>()
  readonly forgotten = new Set<string>()
  nameServerStartedMs = 0
  #nameCount = 0

  get running(): Broker[] {
    return this.brokers.filter(({ downMs }) => downMs === undefined)
  }

  get down(): Broker[] {
    return this.brokers.filter(({ downMs }) => downMs !== undefined)
  }

  add(address = `host-${this.#nameCount}`, layout = NO_LAYOUT): void {
    const broker = new Broker(`broker-${this.#nameCount++}`, address)
    this.brokers.push(broker)
    this.start(broker, layout)
  }

  /** Its start makes all brokers look the topic up. */
  start(broker: Broker, layout = broker.layout): void {
    const saved = decodeBody(TopicLayout, encodeBody(TopicLayout, layout))
    Object.assign(broker, { layout: saved, absences: new Absences(), downMs: undefined })
    broker.startedMs = this.nowMs
    this.members.add(broker)
    this.forgotten.delete(broker.name)
    this.#callRoll(broker)
    this.review(broker)
  }

  review(first: Broker): void {
    for (const broker of [first, ...this.running]) this.lookUp(broker)
  }

  /** Nobody looks at the topic meanwhile. */
  pass(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += TICK_MS
      for (const broker of this.running) this.#callRoll(broker)
    }
  }

  /** The brokers over which `broker` places groups. */
  lookUp(broker: Broker) {
    const peers = this.running.filter((one) => one !== broker)
    const listed = this.running.map(({ name }) => name)
    const sightings = peers.map(({ layout, member }) => {
      const report = reportOf(layout, listed)
      broker.layout = informed(broker.layout, report, broker)
      return { member, knows: report.members }
    })
    this.#revise(broker, sightings)
    return byName([broker.member, ...broker.layout.brokers.values()].map(({ queues }) => queues))
  }

  /** By this time, each running broker must have given up on one that is down. */
  deadlineMs({ downMs }: Broker): number {
    const isRemembered = this.nameServerStartedMs < downMs!
    const deadlines = this.running.map(({ startedMs }) =>
      isRemembered || startedMs < downMs!
        ? Math.max(downMs! + LIMIT_MS, startedMs + GRACE_MS)
        : startedMs + LIMIT_MS,
    )
    return Math.min(...deadlines) + TICK_MS
  }

  #callRoll(broker: Broker): void {
    const departed = this.down.filter(({ downMs }) => downMs! > this.nameServerStartedMs)
    const roll: Roll = {
      masters: new Map(this.running.map(({ address, name }) => [name, address])),
      absentMs: new Map(departed.map(({ downMs, name }) => [name, this.nowMs - downMs!])),
      forgotten: [...this.forgotten],
    }
    broker.absences.note([roll], this.nowMs, LIMIT_MS)
    this.#revise(broker, [])
  }

  #revise(broker: Broker, sightings: Parameters<typeof revised>[1]['sightings']): void {
    const hasLeft = ({ queues }: Member) => broker.absences.hasLeft(queues.name)
    const { startedMs } = broker
    broker.layout = revised(broker.layout, { sightings, hasLeft, nowMs: this.nowMs, startedMs })
  }
}

function byName<T extends { readonly name: string }>(brokers: readonly T[]): T[] {
  return brokers.toSorted((left, right) => (left.name < right.name ? -1 : 1))
}

function homesIn(brokers: readonly { name: string; writeQueueCount: number }[]): string[] {
  return HASHES.map((hash) => homeOf(brokers, hash)).map(
    (home) => `${home?.broker.name}:${home?.queueId}`,
  )
}

/** Each leaves a running broker, or a store, that knows the layout. */
function eventsOf(cluster: Cluster, random: SeededRandom): Record<string, () => unknown> {
  const [up, down] = [random.pick(cluster.running), random.pick(cluster.down) as Broker | undefined]
  const hasPeer = cluster.running.length > 1
  return {
    stop: () => hasPeer && (up.downMs = cluster.nowMs),
    return: () => down && cluster.start(down),
    restart: () => cluster.start(up),
    'restart the name server': () => (cluster.nameServerStartedMs = cluster.nowMs),
    'add a name': () => cluster.brokers.length < 6 && cluster.add(),
    rename: () => {
      cluster.brokers.splice(cluster.brokers.indexOf(up), 1)
      cluster.members.delete(up)
      cluster.pass(TICK_MS)
      // Without the command, only the same address shows that the old name is gone.
      const isTold = cluster.down.length > 0 || !hasPeer || random.below(2) === 0
      if (isTold) cluster.forgotten.add(up.name)
      cluster.add(isTold && random.below(2) === 0 ? undefined : up.address, up.layout)
    },
    'swap addresses': () => {
      if (down === undefined) return
      ;[up.address, down.address] = [down.address, up.address]
      cluster.start(up)
    },
    forget: () => down && cluster.forgotten.add(down.name) && cluster.members.delete(down),
    'drain or resize': () => {
      up.writeQueueCount = random.pick([0, 2, 4, 8])
      cluster.review(up)
    },
    'upgrade a store without layouts': () => hasPeer && cluster.start(up, NO_LAYOUT),
    'back up': () => (up.backup = up.layout),
    'restore an old backup': () => hasPeer && cluster.start(up, up.backup),
    'promote a new replica': () => cluster.start(up, merged(NO_LAYOUT, up.layout)),
    'stay quiet': () => cluster.pass(random.pick([5, 20, 50, 70]) * TICK_MS),
  }
}

/** The homes by each running broker, and by the oracle. */
function homesNow(cluster: Cluster): [string[][], string[][]] {
  const layouts = cluster.running.map((broker) => cluster.lookUp(broker))
  for (const broker of cluster.down.filter((one) => cluster.members.has(one))) {
    const mayLeave = cluster.nowMs - broker.downMs! >= LIMIT_MS - TICK_MS
    const hasLeft = !layouts[0]!.some(({ name }) => name === broker.name)
    const mustLeave = cluster.nowMs >= cluster.deadlineMs(broker)
    if (mustLeave || (mayLeave && hasLeft)) cluster.members.delete(broker)
  }
  const homes = homesIn(byName([...cluster.members]))
  return [layouts.map(homesIn), layouts.map(() => homes)]
}

test('all running brokers give each group the home that the rules demand', () => {
  for (let seed = firstSeed(); seed < firstSeed() + 100; seed += 1) {
    const random = new SeededRandom(seed)
    const cluster = new Cluster()
    for (let count = 2 + random.below(2); count > 0; count -= 1) cluster.add()
    let story = `seed ${seed}`
    for (let step = 0; step < 40; step += 1) {
      cluster.pass(TICK_MS)
      const [name, happen] = random.pick(Object.entries(eventsOf(cluster, random)))
      happen()
      story += `, ${name}`
      cluster.pass(TICK_MS)
      if (random.below(3) > 0) continue
      const [found, demanded] = homesNow(cluster)
      expect(found, story).toEqual(demanded)
    }
  }
})

test('nobody leaves while no name server responds, or just after that', () => {
  const absences = new Absences()
  const roll = (absentMs: number) => ({
    masters: new Map(),
    absentMs: new Map([['a', absentMs]]),
    forgotten: [],
  })
  absences.note([roll(0)], 0, LIMIT_MS)
  absences.note([], 2 * LIMIT_MS, LIMIT_MS)
  expect(absences.hasLeft('a')).toBe(false)
  const after = [0, GRACE_MS].map((ms) => {
    absences.note([roll(3 * LIMIT_MS + ms)], 3 * LIMIT_MS + ms, LIMIT_MS)
    return absences.hasLeft('a')
  })
  expect(after).toEqual([false, true])
})

test('of a departure and a sighting, the later one counts', () => {
  const seen = (seenMs: number) => ({
    ...NO_LAYOUT,
    brokers: new Map([['a', { ...new Broker('a', 'host').member, seenMs }]]),
  })
  const left = { ...NO_LAYOUT, leftMs: new Map([['a', 2]]) }
  expect([merged(seen(1), left), merged(left, seen(1))]).toEqual([left, left])
  expect([merged(seen(3), left), merged(left, seen(3))]).toEqual([seen(3), seen(3)])
})

test('a start renews the times in a layout once, also if the clock is set back', () => {
  const place = { host: '127.0.0.1', port: 1, brokerPort: 2, advertised: [], replicas: [] }
  const counts = { readQueueCount: 4, writeQueueCount: 4 }
  const queues = { name: 'b', ...place, ...counts, type: 'FIFO', routesGroups: true }
  const member = { address: '127.0.0.1:2', isShard: false, queues, seenBy: undefined }
  const sightings = [{ member, knows: [] }]
  const findings = { sightings, hasLeft: () => false, nowMs: 1000, startedMs: 60_000 }
  const layout = revised(NO_LAYOUT, findings)
  expect(revised(layout, findings)).toBe(layout)
  const restarted = revised(layout, { ...findings, startedMs: 70_000 })
  expect(restarted).not.toBe(layout)
  expect([isAlike(layout, restarted), isAlike(layout, NO_LAYOUT)]).toEqual([true, false])
})
