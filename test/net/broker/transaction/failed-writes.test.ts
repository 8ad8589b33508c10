/**
 * Goal: a write that fails neither ends a transaction nor doubles its message.
 * Method: the end of transactions on a disk in memory that is full for a while, with writes at the
 * test's word.
 */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { MIB } from '../../../../engine/base/units.ts'
import { hostOf } from '../../../../engine/format/host.ts'
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { createRecordSource, type RecordSource } from '../../../../engine/format/record-encoder.ts'
import type { QueueTail } from '../../../../engine/log/queue-tail.ts'
import { setProperties, setQueue } from '../../../../net/broker/base/message-source.ts'
import { OriginalMessage } from '../../../../net/broker/base/original-message.ts'
import { TopicSendStats } from '../../../../net/broker/stats/traffic-stats.ts'
import { FinalMessage } from '../../../../net/broker/transaction/final-message.ts'
import { HalfMessages } from '../../../../net/broker/transaction/half-messages.ts'
import { HalfProperties } from '../../../../net/broker/transaction/half-properties.ts'
import { HalfState, HalfTable } from '../../../../net/broker/transaction/half-table.ts'
import { ProducerGroups } from '../../../../net/broker/transaction/producer-groups.ts'
import { HalfEnd, TransactionEnds } from '../../../../net/broker/transaction/transaction-ends.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { TRANSACTION_CHECK_TOPIC } from '../../../../net/protocol/system-topics.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { StoreReader } from '../../../../workers/read/store-reader.ts'
import { Holds } from '../../../../workers/retention/holds.ts'
import type { StoreListener, ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { MemoryDisk } from '../../../helpers/memory-disk/memory-disk.ts'
import { SteppedStore } from '../../../helpers/stepped-store.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { HALF_TOPIC, OP_TOPIC } from '../../../helpers/transactions.ts'
import { until } from '../../../helpers/until.ts'

const HOST = hostOf('127.0.0.1', 10911)

class FullDisk extends MemoryDisk {
  isFull = false

  override write(...call: Parameters<MemoryDisk['write']>): number {
    if (this.isFull) throw Object.assign(new Error('no room'), { code: 'ENOSPC' })
    return super.write(...call)
  }
}

function open() {
  const disk = new FullDisk()
  const listeners: StoreListener[] = []
  const stepped = new SteppedStore(
    disk,
    '/store',
    { segmentBytes: MIB, consumeQueueFileBytes: 2000 },
    {
      onWritten: (offset, _timestampMs, queues) => {
        for (const listener of listeners) listener.onWritten?.(offset, queues)
      },
      onRolledBack: (fromOffset, error) => {
        for (const listener of listeners) listener.onRolledBack?.(fromOffset, error)
      },
    },
  )
  const { log, tails } = stepped.store
  const faults = { isTailUnreadable: false }
  const tail = (topic: string, queueId: number) => {
    if (faults.isTailUnreadable) throw Object.assign(new Error('too many'), { code: 'EMFILE' })
    return tails.tail(topic, queueId)
  }
  const store = {
    log,
    tail,
    append: (source: RecordSource, end: QueueTail) => log.append(source, end),
    listen: (listener: StoreListener) => listeners.push(listener),
    holds: new Holds(),
    retention: { roomEndOffset: 0, slavesEndOffset: Infinity },
  } as unknown as ThreadedStore
  const stats = new TopicSendStats(false)
  const config = { transactionTimeoutMs: 6000, rejectTransactionMessage: false }
  const groups = new ProducerGroups()
  const properties = new HalfProperties(groups, config)
  const table = new HalfTable(0, 0)
  const final = new FinalMessage(new OriginalMessage({ tail, stats: () => stats }))
  const records = new StoreReader(stepped.store, async () => false, silentLogger)
  const parts = { store, storeHost: HOST, table, records, properties, final, logger: silentLogger }
  const durability = { isWaitedFor: false, whenDurable: async () => undefined }
  const ends = new TransactionEnds({ ...parts, durability })
  const place = { tail: tail(HALF_TOPIC, 0), stats }
  const halves = new HalfMessages({ config, groups, table, properties, log, place })

  function appendHalf(): void {
    const source = createRecordSource()
    source.bornHost = HOST
    source.storeHost = HOST
    setQueue(source, Buffer.from('T'), 0)
    setProperties(source, encodeProperties(new Map([['PGROUP', 'P']])))
    const kind = { delayLevel: 0, isHalf: true, isTimed: false }
    const message = { source, deadLetterGroup: undefined, ...kind }
    const target = halves.redirect(message)!
    log.append(source, target.tail)
    target.onAppended?.()
  }
  const endOf = (topic: string) => tail(topic, 0).nextQueueOffset
  return { disk, faults, log, table, ends, appendHalf, endOf }
}

test('a commit that the disk refuses leaves the transaction open, for another try', () => {
  const { disk, log, table, ends, appendHalf, endOf } = open()
  appendHalf()
  log.commitStaged()
  disk.isFull = true
  ends.add(0, HalfEnd.COMMIT)
  ends.flush()
  expect(table.state(0)).toBe(HalfState.ENDING)
  expect(log.commitStaged()).toBe(false)
  expect([table.state(0), endOf('T'), endOf(OP_TOPIC)]).toEqual([HalfState.OPEN, 0, 0])
  disk.isFull = false
  ends.add(0, HalfEnd.COMMIT)
  ends.flush()
  log.commitStaged()
  expect([table.state(0), endOf('T'), endOf(OP_TOPIC)]).toEqual([HalfState.ENDED, 1, 1])
})

test('a waiting producer hears that its commit was lost, and then that it is stored', () => {
  const { disk, log, ends, appendHalf } = open()
  const codes: number[] = []
  const connection = {
    reserve: (bytes: number) => ({ buffer: Buffer.alloc(bytes), at: 0 }),
    commit: () => codes.push(ResponseCode.SUCCESS),
    send: ({ code }: RemotingCommand) => codes.push(code),
  } as unknown as Connection
  const commit = (offset: number) => {
    ends.add(offset, HalfEnd.COMMIT)
    Object.assign(ends.waiters.addProducer(), { offset, connection })
    ends.flush()
  }
  appendHalf()
  log.commitStaged()
  disk.isFull = true
  commit(0)
  expect(codes).toEqual([])
  log.commitStaged()
  expect(codes).toEqual([ResponseCode.SERVICE_NOT_AVAILABLE])
  disk.isFull = false
  commit(0)
  log.commitStaged()
  log.commitStaged()
  expect(codes).toEqual([ResponseCode.SERVICE_NOT_AVAILABLE, ResponseCode.SUCCESS])
})

test('a producer whose half message is lost with its commit hears that, too', () => {
  const { disk, log, ends, appendHalf, table } = open()
  const remarks: unknown[] = []
  const connection = { send: ({ remark }: RemotingCommand) => remarks.push(remark) }
  appendHalf()
  disk.isFull = true
  ends.add(0, HalfEnd.COMMIT)
  Object.assign(ends.waiters.addProducer(), { offset: 0, connection })
  ends.flush()
  log.commitStaged()
  expect([table.end, remarks]).toEqual([0, [expect.stringContaining('could not be stored')]])
})

test('a rollback that the disk refuses is written later', () => {
  const { disk, log, table, ends, appendHalf, endOf } = open()
  appendHalf()
  log.commitStaged()
  disk.isFull = true
  ends.add(0, HalfEnd.ROLLBACK)
  ends.flush()
  log.commitStaged()
  disk.isFull = false
  ends.flush()
  log.commitStaged()
  expect([table.state(0), endOf('T'), endOf(OP_TOPIC)]).toEqual([HalfState.ENDED, 0, 1])
})

test('a half message that the disk refuses is forgotten', () => {
  const { disk, log, table, appendHalf, endOf } = open()
  appendHalf()
  disk.isFull = true
  log.commitStaged()
  expect([table.end, table.undecidedCount, endOf(HALF_TOPIC)]).toEqual([0, 0, 0])
  disk.isFull = false
  appendHalf()
  log.commitStaged()
  expect([table.end, table.undecidedCount, endOf(HALF_TOPIC)]).toEqual([1, 1, 1])
})

test('after a failed read, a commit is asked for again, and giving up is repeated', async () => {
  using clock = new TestClock()
  const { faults, log, table, ends, appendHalf, endOf } = open()
  appendHalf()
  appendHalf()
  log.commitStaged()
  faults.isTailUnreadable = true
  ends.add(0, HalfEnd.COMMIT)
  ends.add(1, HalfEnd.GIVE_UP)
  ends.flush()
  // Retention waits for a message that is ending.
  expect([table.state(0), table.state(1)]).toEqual([HalfState.OPEN, HalfState.ENDING])
  faults.isTailUnreadable = false
  await clock.hurry(
    until(() => endOf(TRANSACTION_CHECK_TOPIC) === 1),
    2_000,
  )
  log.commitStaged()
  expect([table.state(0), table.state(1)]).toEqual([HalfState.OPEN, HalfState.ENDED])
})
