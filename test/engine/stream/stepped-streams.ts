import { silentLogger } from '../../../engine/base/logger.ts'
import type { FileSystem } from '../../../engine/file/file-system.ts'
import { LIGHT_JOURNAL_TOPIC, lightNameOf } from '../../../engine/format/light-names.ts'
import { DeletedTopics } from '../../../engine/queue/deleted-topics.ts'
import { loadIdentity } from '../../../engine/store/store-identity.ts'
import { LiveStreams } from '../../../engine/stream/live-streams.ts'
import type { JournalEntry } from '../../../engine/stream/stream-journal.ts'
import { StreamKeeper } from '../../../engine/stream/stream-keeper.ts'
import { STREAM_PROPERTIES_BYTES_MAX } from '../../../engine/stream/stream-names.ts'
import type { DiskCall, Steps } from '../../../engine/stream/stream-steps.ts'
import { SteppedStore } from '../../helpers/stepped-store.ts'

export const ROOT = '/store'
export const WORK = '/store/agena'
export const SIZES = {
  segmentBytes: 16_384,
  consumeQueueFileBytes: 6_000,
  indexSlotCount: 10,
  indexEntryCount: 100,
}

/** A store with streams and without threads: a test runs their long work step by step. */
export class SteppedStreams {
  readonly stepped: SteppedStore
  readonly streams: LiveStreams
  readonly keeper: StreamKeeper
  readonly #files: FileSystem

  /** @param streamFiles the disk as the streams see it */
  constructor(files: FileSystem, streamFiles = files, sizes = SIZES) {
    this.#files = streamFiles
    this.stepped = new SteppedStore(files, ROOT, sizes, {
      onWritten: (offset) => this.streams.noteWritten(offset),
      onRolledBack: () => this.streams.noteRolledBack(),
    })
    const { log, layout } = this.stepped.store
    const place = {
      files: streamFiles,
      work: WORK,
      log: { directory: layout.logFolders, segmentBytes: sizes.segmentBytes },
      logger: silentLogger,
      identity: () => loadIdentity(files, WORK),
      deletedOffsetOf: (topic: string) => new DeletedTopics(files, WORK).untilOffsetOf(topic),
    }
    this.streams = new LiveStreams(place, log)
    this.keeper = new StreamKeeper(this.streams)
  }

  /** Stages the next event of a stream. @returns its physical offset */
  stage(topic: string, name: string, isNoted = true): number {
    const { streams } = this
    const id = streams.add(topic, name)
    const offset = streams.nextOffset(id)
    const bytes = Buffer.allocUnsafe(STREAM_PROPERTIES_BYTES_MAX)
    const properties = bytes.toString('utf8', 0, streams.writeProperties(id, offset, bytes, 0))
    this.stepped.stage({ topic, properties })
    if (isNoted) streams.noteAppended(id, offset)
    return streams.log.lastPhysicalOffset
  }

  /** Stages a broker's message for a lite topic. @returns its physical offset */
  stageLite(topic: string, name: string, givenOffset?: number): number {
    const { streams } = this
    const offset = givenOffset ?? streams.nextOffset(streams.find(topic, name))
    const properties =
      `__LITE_TOPIC\u0001${name}\u0002INNER_MULTI_DISPATCH\u0001${lightNameOf(topic, name)}\u0002` +
      `INNER_MULTI_QUEUE_OFFSET\u0001${offset}\u0002`
    this.stepped.stage({ topic, properties })
    return streams.log.lastPhysicalOffset
  }

  stageJournal(entry: JournalEntry): void {
    this.stepped.stage({ topic: LIGHT_JOURNAL_TOPIC, body: JSON.stringify(entry) })
  }

  /** The physical offsets of the first events of a range. */
  places(topic: string, name: string, from = 0, to = Number.POSITIVE_INFINITY): number[] {
    const walk = this.streams.walk(this.streams.find(topic, name), from, to, false)
    while (!walk.step());
    return walk.physicalOffsets
  }

  /** @returns whether the work is complete */
  step(steps: Steps): boolean {
    for (let step = steps.next(); step.done !== true;) {
      try {
        if (step.value !== undefined) this.#perform(step.value)
        return false
      } catch (error) {
        // The work may go on with another call.
        step = steps.throw(error)
      }
    }
    return true
  }

  run(steps: Steps): this {
    while (!this.step(steps));
    return this
  }

  prepare(): this {
    return this.run(this.keeper.prepare())
  }

  close(): void {
    this.run(this.keeper.save(true))
    this.streams.units.files.close()
    this.stepped.close()
  }

  #perform(call: DiskCall): void {
    const files = this.#files
    if (call.kind === 'flush-log') this.stepped.flush()
    else if (call.kind === 'sync') files.sync(call.fd)
    else if (call.kind === 'sync-folder') files.syncDirectory(call.path)
    else if (call.kind === 'rename') files.rename(call.from, call.to)
    else files.unlink(call.path)
  }
}

export function deletableEnd(stepped: SteppedStore): number | undefined {
  stepped.store.log.commitStaged()
  stepped.reput()
  stepped.flush()
  stepped.syncQueues()
  return stepped.oldestEnd()
}

/** The same disk, whose calls throw an error with the code that `fails` returns. */
export function failing(
  files: FileSystem,
  fails: (call: string) => string | undefined,
): FileSystem {
  return new Proxy(files, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name)
      if (typeof member !== 'function') return member
      return (...parameters: unknown[]): unknown => {
        const code = fails(String(name))
        if (code !== undefined) throw Object.assign(new Error(code), { code, syscall: name })
        return Reflect.apply(member, target, parameters)
      }
    },
  })
}
