/** Random operations on one store, and the comparison of its views with what was written. */
// oxlint-disable vitest/no-standalone-expect -- the methods run inside the tests
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { crc32 } from 'node:zlib'
import { expect } from 'vitest'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { KIB } from '../../../engine/base/units.ts'
import { segmentPath } from '../../../engine/file/store-layout.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { type LogStore, type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import type { SeededRandom } from '../../helpers/seeded-random.ts'
import type { SmallDisk } from '../../helpers/small-disk.ts'
import { faultsOf } from '../../helpers/verified-store.ts'
import { createTopic } from '../../net/grpc/broker-setup.ts'
import {
  type Contents,
  contentsOf,
  expectedOf,
  type Message,
  POSITIONS,
  queueKey,
  type Stored,
  TOPICS,
  type Written,
} from './contents.ts'
import { contentsAt, exported, type ForeignReader, imported, orderOf, pulled } from './views.ts'

export const FEATURES = [
  'async flush',
  'streams',
  'many streams',
  'positions',
  'tier',
  'trim',
  'size limit',
  'truncation',
  'topic deletion',
  'kill',
  'full disk',
  'second store',
] as const
export type Feature = (typeof FEATURES)[number]

const NEVER_MS = 3_600_000
const LIMIT_SEGMENTS = 4
const STREAMS = ['ann', 'bob', '账户/7,$%']
const DERIVED = ['consumequeue', 'index', 'checkpoint', 'agena/streams']
const BROKER_NAME = 'views'
/** With these, a copy may fail while the writer removes messages. */
const OUTRUN = ['STORE_OFFSET_GONE', 'STORE_GENERATION_CHANGED']

export interface Stage {
  readonly random: SeededRandom
  readonly features: ReadonlySet<Feature>
  readonly folder: string
  /** Has the store, if that may become full. */
  readonly disk: SmallDisk | undefined
  readonly reader: ForeignReader
}

export class StoreRun implements AsyncDisposable {
  /** The features that have had an effect. */
  readonly met = new Set<Feature>()
  readonly steps: string[] = []
  readonly #stage: Stage
  readonly #root: string
  readonly #sizes
  #store!: LogStore
  #second: LogStore | undefined
  #written: Written = { records: [], positions: {} }
  /** No view may start after this physical offset. */
  #releasedOffset = 0
  #deletionOffset = 0
  #logBytesMax = 0
  #count = 0

  constructor(stage: Stage) {
    this.#stage = stage
    this.#root = join(stage.disk?.path ?? stage.folder, `store-${stage.random.seed}`)
    this.#sizes = {
      // The ends of the streams in a large segment exceed the store's usual reserve.
      segmentBytes: this.#has('many streams') ? 384 * KIB : 32 * KIB,
      consumeQueueFileBytes: 2000,
      indexSlotCount: 8,
      indexEntryCount: 32,
      diskFreeBytesMin: 0,
      deleteSegmentIntervalMs: 0,
    }
  }

  async run(stepCount: number): Promise<void> {
    await this.#openSecond()
    await this.#open()
    const changes: [Feature | undefined, () => Promise<void>][] = [
      [undefined, () => this.#append()],
      [undefined, () => this.#append()],
      [undefined, () => this.#restart()],
      ['many streams', () => this.#createStreams()],
      ['positions', () => this.#commit()],
      ['trim', () => this.#trim()],
      ['size limit', () => this.#limit()],
      ['truncation', () => this.#truncate()],
      ['topic deletion', () => this.#deleteTopic()],
      ['kill', () => this.#kill()],
      ['full disk', () => this.#trimFullDisk()],
    ]
    const chosen = changes.filter(([feature]) => feature === undefined || this.#has(feature))
    await this.#append()
    if (this.#has('positions')) await this.#commit()
    // Each change comes at least once.
    const { random } = this.#stage
    const left = Array.from({ length: stepCount }, (_, at) => chosen[at] ?? random.pick(chosen))
    while (left.length > 0) await left.splice(random.below(left.length), 1)[0]![1]()
    await this.#appendEqual()
    await this.#compareAll()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stage.disk?.empty()
    await this.#second?.close()
    await this.#store?.destroy(new Error('the run has ended'))
    rmSync(this.#root, { recursive: true, force: true })
  }

  async #append(): Promise<void> {
    const { random } = this.#stage
    const bodyBytesMax = this.#sizes.segmentBytes / 16
    const messages = Array.from({ length: 1 + random.below(80) }, () =>
      this.#message(3, random.below(bodyBytesMax)),
    )
    await this.#beside('append', () => this.#add(messages, (own) => this.#store.appendBatch(own)))
  }

  /** More than the size limit, in records of one size: a reused buffer has them in equal places. */
  async #appendEqual(): Promise<void> {
    const { random } = this.#stage
    this.steps.push('append equal records')
    const messages = Array.from({ length: 18 }, (_, run) => {
      const topic = TOPICS[run % 2]!
      const stream = this.#has('streams') ? `${this.#count}`.padEnd(8, 'x') : undefined
      return Array.from({ length: 8 + random.below(3) }, () => {
        return { ...this.#message(2, this.#sizes.segmentBytes / 32), topic, stream }
      })
    })
    await this.#add(messages.flat(), (own) => this.#store.appendBatch(own))
  }

  async #createStreams(): Promise<void> {
    const messages = Array.from({ length: 400 }, () => {
      return { ...this.#message(2, 0), stream: `${this.#count} `.padEnd(1000, 'x') }
    })
    await this.#add(messages, (own) => this.#store.appendBatch(own))
    this.met.add('many streams')
  }

  async #commit(): Promise<void> {
    const { random } = this.#stage
    const messages = Array.from({ length: random.below(4) }, () => this.#message(3, 500))
    const positions = { [random.pick(POSITIONS)]: random.below(1000) }
    await this.#beside('commit', async () => {
      await this.#add(messages, (own) => this.#store.commit(own, { positions }))
      this.#written = { ...this.#written, positions: { ...this.#written.positions, ...positions } }
    })
    this.met.add('positions')
  }

  async #trim(): Promise<void> {
    await this.#append()
    const backBytes = this.#stage.random.below(2 * this.#sizes.segmentBytes)
    const before = Math.max(0, this.#store.writtenOffset - backBytes)
    await this.#beside('trim', async () => {
      const { minOffset } = this.#store.range()
      this.#release(before)
      if ((await this.#store.trim({ before })) > minOffset) this.met.add('trim')
    })
  }

  /** The process dies as soon as the first segment is gone, or not at all. */
  async #trimFullDisk(): Promise<void> {
    const { disk, random } = this.#stage
    const store = this.#store
    await this.#trimAll()
    await (this.#has('many streams') ? this.#createStreams() : this.#appendEqual())
    this.steps.push('full disk')
    await this.#compare('the live store', () => contentsOf(store))
    if (store.tier) await store.upload()
    const oldest = segmentPath(join(this.#root, 'commitlog'), this.#localOffset)
    disk!.fill()
    let isPending = random.below(8) > 0
    const ended = Promise.allSettled([this.#trimAll()]).then(() => (isPending = false))
    if (!isPending) await ended
    // oxlint-disable-next-line no-unmodified-loop-condition -- the trim's end changes it
    while (isPending && existsSync(oldest)) await nextTick()
    await store.destroy(new Error('killed'))
    if (!existsSync(oldest)) this.met.add('full disk')
    disk!.empty()
    await this.#reopen()
  }

  async #trimAll(): Promise<void> {
    this.#release(this.#store.writtenOffset)
    await this.#store.trim({ before: this.#store.writtenOffset })
  }

  /** A start with a limit deletes segments at once, also the only one with positions. */
  async #limit(): Promise<void> {
    if (this.#logBytesMax === 0 && this.#has('positions') && this.#has('trim')) {
      await this.#appendEqual()
      await this.#trimAll()
      await this.#appendEqual()
    }
    this.#logBytesMax = this.#logBytesMax > 0 ? 0 : LIMIT_SEGMENTS * this.#sizes.segmentBytes
    // Without threads, the first check of the disk comes earliest.
    await this.#second?.close()
    await this.#restart()
    await this.#openSecond()
  }

  async #truncate(): Promise<void> {
    const lowest = Math.max(this.#releasedOffset, this.#deletionOffset)
    const kept = this.#written.records.filter(({ physicalOffset }) => physicalOffset >= lowest)
    if (kept.length === 0) return this.#append().then(() => this.#truncate())
    const from = this.#stage.random.pick(kept.slice(-40)).physicalOffset
    await this.#beside('truncate', async () => {
      await this.#store.truncate({ from, splitCommit: true })
      this.#keep(({ physicalOffset }) => physicalOffset < from)
    })
    this.met.add('truncation')
  }

  async #deleteTopic(): Promise<void> {
    const topic = this.#stage.random.pick(TOPICS.slice(0, 2))
    this.steps.push(`delete ${topic}`)
    await this.#store.close()
    await this.#withBroker(async (broker) => {
      expect((await broker.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic })).code).toBe(0)
    })
    this.#keep((record) => record.topic !== topic)
    await this.#reopen()
    this.#deletionOffset = this.#store.writtenOffset
    this.met.add('topic deletion')
  }

  async #restart(): Promise<void> {
    this.steps.push(`restart with a limit of ${this.#logBytesMax}`)
    await this.#store.close()
    await this.#reopen()
  }

  async #kill(): Promise<void> {
    this.steps.push('kill')
    const messages = Array.from({ length: 5 }, () => this.#message(3, 200))
    await this.#add(messages, (own) => this.#store.appendBatch(own))
    await this.#store.destroy(new Error('killed'))
    await this.#compareExport('an export after a kill')
    await this.#reopen()
    this.met.add('kill')
  }

  /** Makes a copy during a change. It has the state before or after that, or it fails. */
  async #beside(name: string, change: () => Promise<void>): Promise<void> {
    const { random, reader } = this.#stage
    const store = this.#store
    const copy = random.pick(['nothing', 'nothing', 'backup', 'export', 'reader'] as const)
    const tickCount = random.pick([0, 1, 10, 100])
    const topic = random.pick(TOPICS)
    this.steps.push(`${name} beside ${copy}`)
    if (copy === 'nothing') return change()
    const [before, target] = [this.#written, this.#newFolder()]
    const copying = Promise.allSettled([
      copy === 'backup' ? store.backup(target) : undefined,
      copy === 'export' ? exported(this.#root, topic) : undefined,
      // Its calls see different moments. It has to agree when the store is at rest again.
      copy === 'reader' ? reader.contentsOf(this.#root) : undefined,
    ])
    for (let tick = 0; tick < tickCount; tick += 1) await nextTick()
    await change()
    const results = await copying
    const failure = results.find((result) => result.status === 'rejected')
    const isRemoving = name === 'trim' || name === 'truncate' || this.#logBytesMax > 0
    if (failure !== undefined) {
      const isOutrun = OUTRUN.includes(systemErrorCode(failure.reason) ?? '')
      if (!isOutrun || (!isRemoving && copy !== 'reader')) throw failure.reason
    } else if (copy === 'backup') await this.#compareBackup(target, before, name === 'append')
    else if (results[1].status === 'fulfilled' && results[1].value !== undefined) {
      this.#compareLines('an export beside the writer', topic, results[1].value, before)
    }
  }

  async #compareBackup(target: string, before: Written, isPartial: boolean): Promise<void> {
    rmSync(join(target, 'agena/tier.json'), { force: true })
    const found = await contentsAt(target, { size: 'small', ...this.#sizes })
    expect(found.minOffset).toBeLessThanOrEqual(this.#localOffsetMax)
    if (isDeepStrictEqual(found, expectedOf(before, found))) return
    const records = this.#written.records.filter((one) => {
      return !isPartial || one.physicalOffset < found.maxOffset || before.records.includes(one)
    })
    expect(found, 'a backup').toEqual(expectedOf({ ...this.#written, records }, found))
  }

  async #compareAll(): Promise<void> {
    const { reader } = this.#stage
    const store = this.#store
    const plain = { size: 'small', ...this.#sizes } as const
    this.steps.push('compare')
    await this.#compare('the live store', () => contentsOf(store))
    await store.flush()
    await this.#compare('a reader', async () => {
      // The writer's mark follows its flush.
      for (;;) {
        const found = await reader.contentsOf(this.#root).catch((error: unknown) => {
          if (systemErrorCode(error) !== 'STORE_GENERATION_CHANGED') throw error
          return reader.contentsOf(this.#root)
        })
        if (found.maxOffset >= store.flushedOffset) return found
      }
    })
    const backup = this.#newFolder()
    await store.backup(backup)
    await this.#compareBackup(backup, this.#written, false)
    if (store.tier !== undefined) await this.#compareRestores()
    await this.#store.destroy(new Error('killed'))
    const lines = await this.#compareExport('an export')
    const copy = await imported(lines, this.#newFolder(), plain)
    expect(orderOf(copy), 'an import').toEqual(orderOf(lines))
    const bare = this.#newFolder()
    cpSync(this.#root, bare, { recursive: true })
    for (const name of [...DERIVED, 'agena/tier.json']) {
      rmSync(join(bare, name), { recursive: true, force: true })
    }
    await this.#compare('the store without derived files', () => contentsAt(bare, plain))
    await this.#reopen()
    await this.#store.close()
    expect(await faultsOf(this.#root)).toEqual([])
    if (this.#has('topic deletion') && !this.met.has('topic deletion')) await this.#withBroker()
  }

  async #compareRestores(): Promise<void> {
    await this.#store.upload()
    const [tier, restored, detached] = [this.#newFolder(), this.#newFolder(), this.#newFolder()]
    await this.#store.close()
    cpSync(this.#tier, tier, { recursive: true })
    await this.#open()
    const plain = { size: 'small', ...this.#sizes } as const
    const fetched = await callAgena(['store', 'tier', 'fetch', tier, detached, '--detach'])
    expect(fetched).toMatchObject({ exitCode: 0 })
    await this.#compare('a detached restore', () => contentsAt(detached, plain))
    await this.#compare('a restore', () => contentsAt(restored, { ...plain, tier }))
    this.met.add('tier')
  }

  /** For a store that is not open. @returns the messages of all topics */
  async #compareExport(view: string) {
    const all = []
    for (const topic of TOPICS) {
      const lines = await exported(this.#root, topic)
      this.#compareLines(view, topic, lines, this.#written)
      all.push(...lines)
    }
    return all
  }

  /** Each queue lacks at most released messages, and those that were not there all the time. */
  #compareLines(view: string, topic: string, lines: readonly Stored[], before: Written): void {
    const after = this.#written.records
    const isOwn = (record: Stored) => record.topic === topic
    const keyOf = (record: Stored) =>
      `${queueKey(record)} ${record.queueOffset} ${crc32(record.body)}`
    const found = new Set(lines.map(keyOf))
    const known = new Set([...before.records, ...after].map(keyOf))
    const lasting = before.records.filter((record) => isOwn(record) && after.includes(record))
    const missing = lasting.filter(
      (record) => record.physicalOffset >= this.#localOffsetMax && !found.has(keyOf(record)),
    )
    const foreign = lines.filter((line) => !known.has(keyOf(line)))
    expect([...missing, ...foreign].map(queueKey), view).toEqual([])
    const inOrder = lines.toSorted((left, right) => left.physicalOffset - right.physicalOffset)
    expect(orderOf(lines), view).toEqual(orderOf(inOrder))
  }

  /** Reads again if retention has deleted a segment meanwhile. */
  async #compare(view: string, read: () => Promise<Contents>): Promise<void> {
    const startOf = async () => {
      if (this.#store.status !== 'open') return 0
      await this.#store.trim({ before: 0 })
      return this.#store.tier?.localOffset ?? this.#store.range().minOffset
    }
    for (;;) {
      const start = await startOf()
      const [result] = await Promise.allSettled([read()])
      if ((await startOf()) !== start) continue
      if (result.status === 'rejected') throw result.reason
      const found = result.value
      const isLocal = view === 'a reader' || view === 'the store without derived files'
      const startMax = isLocal ? this.#localOffsetMax : this.#releasedOffset
      expect(found.minOffset, `the start of ${view}`).toBeLessThanOrEqual(startMax)
      return expect(found, view).toEqual(expectedOf(this.#written, found))
    }
  }

  /** Compares what a broker on the same folder serves, and then calls `use`. */
  async #withBroker(use?: (broker: RunningStandalone) => Promise<void>): Promise<void> {
    const tier = this.#has('tier') ? { tier: join(this.#stage.folder, 'tier') } : {}
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
    await using broker = await RunningStandalone.start(
      { brokerName: BROKER_NAME, store: { ...this.#sizes, ...tier } },
      { dataDirectory: this.#root, logger },
    )
    for (const [, topic] of warnings.join().matchAll(/updateTopic -t (\w+) -r 4/g)) {
      await createTopic(broker, 'NORMAL', { topic: topic!, attributes: '' })
    }
    const served = this.#written.records.filter(({ topic }) => topic !== TOPICS[2])
    for (const [key, { topic, queueId }] of new Map(served.map((one) => [queueKey(one), one]))) {
      const found = await pulled(broker, topic, queueId)
      const first = served.filter((one) => queueKey(one) === key)[found.minOffset]
      const range = {
        minOffset: first?.physicalOffset ?? Infinity,
        maxOffset: Infinity,
        localOffset: 0,
      }
      expect(found, `${key} of a broker`).toEqual(expectedOf(this.#written, range).sequences[key])
      const lost = served.filter((one) => queueKey(one) === key)[found.minOffset - 1]
      expect(lost?.physicalOffset ?? -1).toBeLessThan(this.#releasedOffset)
    }
    await use?.(broker)
  }

  /** It keeps the threads of small stores running, which otherwise start late. */
  async #openSecond(): Promise<void> {
    if (!this.#has('second store')) return
    const store = await openStore(this.#newFolder(), { size: 'small', ...this.#sizes })
    await store.append({ topic: 'other', body: Buffer.alloc(100), keys: ['key'] })
    await store.query('other', 'key')
    this.#second = store
    this.met.add('second store')
  }

  async #open(): Promise<void> {
    const isTiered = this.#has('tier')
    const options: LogStoreOptions = {
      ...this.#sizes,
      size: 'small',
      flush: this.#has('async flush') ? 'async' : 'sync',
      flushIntervalMs: NEVER_MS,
      flushThoroughIntervalMs: NEVER_MS,
      ...(isTiered && { tier: this.#tier, tierIntervalMs: 20, tierLocalBytesMax: 1 }),
      ...(this.#logBytesMax > 0 && { logBytesMax: this.#logBytesMax, whenFull: 'drop-oldest' }),
    }
    this.#store = await openStore(this.#root, options)
    this.#noteLimit()
  }

  async #reopen(): Promise<void> {
    await this.#open()
    await this.#compare('the store after a start', () => contentsOf(this.#store))
  }

  /** Overwrites the bodies when their loan to the store ends. */
  async #add(
    messages: readonly Message[],
    write: (own: Message[]) => ReturnType<LogStore['appendBatch']>,
  ): Promise<void> {
    const own = messages.map((message) => ({ ...message, body: Buffer.from(message.body) }))
    const places = await write(own)
    for (const { body } of own) body.fill(0)
    const added = messages.map((message, at) => ({ ...message, ...places[at]! }))
    this.#written = { ...this.#written, records: [...this.#written.records, ...added] }
    this.#noteLimit()
    if (this.#has('async flush')) this.met.add('async flush')
    if (this.#has('streams')) this.met.add('streams')
  }

  #noteLimit(): void {
    if (this.#logBytesMax === 0) return
    const offset = this.#store.writtenOffset + this.#sizes.segmentBytes - this.#logBytesMax
    if (offset >= this.#sizes.segmentBytes) this.met.add('size limit')
    // A tier keeps what leaves the disk.
    if (!this.#has('tier')) this.#release(offset + this.#sizes.segmentBytes)
  }

  #message(topicCount: number, bodyBytes: number): Message {
    const { random } = this.#stage
    const isEvent = this.#has('streams') && (topicCount === 2 || random.below(4) > 0)
    return {
      topic: random.pick(TOPICS.slice(0, topicCount)),
      queueId: random.pick([0, 0, 3]),
      stream: isEvent ? random.pick(STREAMS.slice(0, topicCount)) : undefined,
      body: Buffer.from(`${(this.#count += 1)} `.padEnd(bodyBytes, 'abcdefg')),
    }
  }

  #keep(isKept: (record: Stored) => boolean): void {
    this.#written = { ...this.#written, records: this.#written.records.filter(isKept) }
  }

  #release(offset: number): void {
    this.#releasedOffset = Math.max(this.#releasedOffset, offset)
  }

  /** Copies have only the local log. */
  get #localOffsetMax(): number {
    return Math.max(this.#releasedOffset, this.#has('tier') ? this.#localOffset : 0)
  }

  get #localOffset(): number {
    return Number(readdirSync(join(this.#root, 'commitlog')).sort()[0])
  }

  get #tier(): string {
    return join(this.#stage.folder, 'tier', BROKER_NAME)
  }

  #newFolder(): string {
    return join(this.#stage.folder, `copy-${(this.#count += 1)}`)
  }

  #has(feature: Feature): boolean {
    return this.#stage.features.has(feature)
  }
}
