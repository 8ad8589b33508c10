/** A store that copies the log of another one, in pieces of any size. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { MIB } from '../../../engine/base/units.ts'
import { createRecordSource } from '../../../engine/format/record-encoder.ts'
import { segmentName } from '../../../engine/format/segment-name.ts'
import { INNER_BATCH_FLAG, TRANSACTION_PREPARED_TYPE } from '../../../engine/format/sys-flag.ts'
import { AppendOutcome } from '../../../engine/log/append-outcome.ts'
import { LogCopier } from '../../../workers/store/log-copier.ts'
import { ThreadedStore } from '../../../workers/store/threaded-store.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { until, whenBuilt } from '../../helpers/until.ts'

const OPTIONS = {
  segmentBytes: 256 * 1024,
  consumeQueueFileBytes: 20 * 100,
  indexSlotCount: 100,
  indexEntryCount: 400,
}
const HOST = Buffer.from([127, 0, 0, 1, 0, 0, 0, 1])

interface Message {
  readonly topic: string
  readonly queueId?: number
  readonly body: Buffer
  readonly properties?: string
  readonly sysFlag?: number
}

async function append(store: ThreadedStore, message: Message): Promise<void> {
  const { topic, queueId = 0, body, properties = '', sysFlag = 0 } = message
  const source = createRecordSource()
  source.topic = Buffer.from(topic)
  source.topicEnd = source.topic.length
  source.queueId = queueId
  source.sysFlag = sysFlag
  source.bornHost = HOST
  source.storeHost = HOST
  source.body = body
  source.bodyEnd = body.length
  source.properties = Buffer.from(properties)
  source.propertiesEnd = source.properties.length
  const tail = store.tail(topic, queueId)
  await until(() => store.append(source, tail) !== AppendOutcome.NOT_READY)
}

/** The log of `master` from `offset` on, as far as it is written, within one segment. */
function readLog(master: ThreadedStore, offset: number): Buffer {
  const { segmentBytes } = master.log.segments
  const start = offset - (offset % segmentBytes)
  const segment = readFileSync(join(master.layout.logFolders[0]!, segmentName(start)))
  return segment.subarray(offset - start, Math.min(segmentBytes, master.log.writtenOffset - start))
}

class Copy {
  readonly copier: LogCopier
  #canAdd = true
  readonly failures: unknown[] = []

  constructor(store: ThreadedStore) {
    this.copier = new LogCopier(store, {
      onDrained: () => (this.#canAdd = true),
      onFailed: (error) => this.failures.push(error),
    })
  }

  /** Copies all that `master` has written, in pieces of at most `pieceBytesMax`. */
  async follow(master: ThreadedStore, random: SeededRandom, pieceBytesMax: number): Promise<void> {
    while (this.copier.receivedOffset < master.log.writtenOffset) {
      const bytes = readLog(master, this.copier.receivedOffset)
      for (let at = 0; at < bytes.length;) {
        const end = at + 1 + random.below(pieceBytesMax)
        this.#canAdd = this.copier.add(bytes.subarray(at, end))
        // As the next read of a socket does.
        bytes.subarray(at, end).fill(0)
        await until(() => this.#canAdd || this.failures.length > 0)
        at = end
      }
    }
    if (this.failures.length > 0) throw this.failures[0]
  }
}

/** The contents of all files below a folder. Index files are named after the time. */
function contents(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /^\d+$/.test(entry.name))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)).toString('base64'))
}

it('has the same log, queues and index in the end, whatever the pieces (seeded)', async () => {
  const random = new SeededRandom()
  using folders = temporaryFolder('copy')
  const [from, to] = ['master', 'slave'].map((name) => join(folders.path, name)) as [string, string]
  await using master = await ThreadedStore.open(from, OPTIONS)
  await using slave = await ThreadedStore.open(to, OPTIONS)
  const copy = new Copy(slave)
  for (let round = 0; round < 4; round += 1) {
    for (let index = 0; index < 100; index += 1) {
      const sysFlag = random.below(10) === 0 ? TRANSACTION_PREPARED_TYPE : 0
      const properties = `KEYS\u0001k${random.below(20)}\u0002TAGS\u0001t${random.below(3)}\u0002`
      const body = random.bytes(random.below(3000))
      const topic = random.pick(['T', 'U', 'längerer Name'])
      await append(master, { topic, queueId: random.below(3), body, properties, sysFlag })
    }
    master.log.commitStaged()
    await copy.follow(master, random, 1 + random.below(20_000))
  }
  slave.log.commitStaged()
  await Promise.all([whenBuilt(master), whenBuilt(slave)])
  expect(slave.log.writtenOffset, `seed ${random.seed}`).toBe(master.log.writtenOffset)
  expect(slave.log.segments.count).toBeGreaterThan(2)
  expect(slave.maxQueueOffset('T', 1)).toBe(master.maxQueueOffset('T', 1))
  await Promise.all([master.close(), slave.close()])
  for (const name of ['commitlog', 'consumequeue', 'index']) {
    expect(contents(join(to, name)).length).toBeGreaterThan(1)
    expect(contents(join(to, name)), `${name}, seed ${random.seed}`).toEqual(
      contents(join(from, name)),
    )
  }
})

it('starts a queue anew where the other log does, and keeps the other queues', async () => {
  const random = new SeededRandom()
  using folders = temporaryFolder('copy')
  await using master = await ThreadedStore.open(join(folders.path, 'master'), OPTIONS)
  await using slave = await ThreadedStore.open(join(folders.path, 'slave'), OPTIONS)
  const copy = new Copy(slave)
  for (let index = 0; index < 5; index += 1) {
    await append(master, { topic: 'T', queueId: 1, body: Buffer.from(`old ${index}`) })
  }
  await master.deleteTopic('T')
  await append(master, { topic: 'T', queueId: 0, body: Buffer.from('new 0') })
  await append(master, { topic: 'T', queueId: 1, body: Buffer.from('new 1') })
  master.log.commitStaged()
  await copy.follow(master, random, 500)
  await whenBuilt(slave)
  for (const queueId of [0, 1]) {
    const found = await slave.read('T', queueId, { queueOffset: 0, messageCountMax: 32 })
    expect(found.records.toString('latin1')).toContain(`new ${queueId}`)
    expect(found.records.toString('latin1')).not.toContain('old')
    expect(slave.maxQueueOffset('T', queueId)).toBe(1)
  }
})

it('makes a topic that stores batches whole when the first one comes', async () => {
  const random = new SeededRandom()
  using folders = temporaryFolder('copy')
  await using master = await ThreadedStore.open(join(folders.path, 'master'), OPTIONS)
  await using slave = await ThreadedStore.open(join(folders.path, 'slave'), OPTIONS)
  await master.keepBatches('B')
  const batch = { topic: 'B', body: Buffer.from('three'), sysFlag: INNER_BATCH_FLAG }
  await append(master, { ...batch, properties: 'INNER_NUM\u00013\u0002INNER_BASE\u00010\u0002' })
  master.log.commitStaged()
  await new Copy(slave).follow(master, random, 50)
  await whenBuilt(slave)
  expect(slave.maxQueueOffset('B', 0)).toBe(3)
  expect(readdirSync(slave.layout.batchConsumeQueue)).toEqual(['B'])
})

it('copies a record that is larger than its buffer at first', async () => {
  const random = new SeededRandom()
  using folders = temporaryFolder('copy')
  const options = { ...OPTIONS, segmentBytes: 4 * MIB }
  await using master = await ThreadedStore.open(join(folders.path, 'master'), options)
  await using slave = await ThreadedStore.open(join(folders.path, 'slave'), options)
  await append(master, { topic: 'T', body: Buffer.alloc(3 * MIB, 'large') })
  master.log.commitStaged()
  await new Copy(slave).follow(master, random, MIB)
  expect(slave.log.appendedOffset).toBe(master.log.writtenOffset)
})

it('refuses what does not continue the log, and continues with the right bytes', async () => {
  const random = new SeededRandom()
  using folders = temporaryFolder('copy')
  await using master = await ThreadedStore.open(join(folders.path, 'master'), OPTIONS)
  await using slave = await ThreadedStore.open(join(folders.path, 'slave'), OPTIONS)
  const copy = new Copy(slave)
  await append(master, { topic: 'T', body: Buffer.from('first') })
  await append(master, { topic: 'T', body: Buffer.from('second') })
  master.log.commitStaged()
  const bytes = readLog(master, 0)
  const damaged = Buffer.from(bytes)
  damaged[damaged.indexOf('second')] = 0
  expect(() => copy.copier.add(damaged)).toThrow(StoreError)
  expect(() => copy.copier.add(damaged)).toThrow('BAD_CRC')
  // The first record was whole, so the copy goes on behind it.
  const offset = copy.copier.restart()
  expect(offset).toBe(readLog(master, 0).readInt32BE(0))
  expect(() => copy.copier.add(bytes)).toThrow('a record of 0')
  copy.copier.restart()
  await copy.follow(master, random, 7)
  expect(slave.log.appendedOffset).toBe(master.log.writtenOffset)
})
