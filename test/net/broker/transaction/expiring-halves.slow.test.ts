/**
 * Goal: retention deletes no waiting message without a log line and a count.
 * Method: a broker with small segments, whose first one is deleted long before it is due.
 */
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { AppendOutcome } from '../../../../engine/log/append-outcome.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import {
  COMMIT,
  deliveredBodies,
  endHalf,
  PRODUCER_GROUP,
  ROLLBACK,
  sendHalf,
} from '../../../helpers/transactions.ts'
import { samplesOf } from '../../metrics/samples.ts'

const WAIT = { timeout: 30_000, interval: 100 }
const HOUR_MS = 3_600_000
const OPEN = 'rocketmq_half_messages'
const ABANDONED = 'agena_transactions_abandoned_total'
const ROLLED_BACK = 'rocketmq_rollback_messages_total'
const EXPIRED = 'agena_delayed_messages_expired_total'

vi.setConfig({ testTimeout: 90_000 })

async function start() {
  const errors: string[] = []
  const logger = { ...silentLogger, error: (line: string) => void errors.push(line) }
  const running = await RunningStandalone.start({ transactionTimeoutMs: HOUR_MS }, { logger })
  const { broker } = running.server
  const port = await broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
  const values = async (...names: string[]) => {
    const samples = samplesOf(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
    return names.map((name) => samples.find((sample) => sample.name === name)?.value)
  }
  const send = (i: string, size: number) =>
    running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('T', { i }), Buffer.alloc(size))
  const deleteFirstSegment = async () => {
    for (let count = 0; count < 2; count += 1) await send('', 600_000)
    const { log, retention } = broker.store
    await retention.deleteBefore(log.segments.segmentBytes)
  }
  const close = () => running[Symbol.asyncDispose]()
  return { running, errors, values, send, deleteFirstSegment, [Symbol.asyncDispose]: close }
}

test('an open transaction is abandoned before its segment is deleted', async () => {
  await using broker = await start()
  const { running, errors, values } = broker
  await endHalf(running, await sendHalf(running, 'decided'), COMMIT)
  await sendHalf(running, 'open')
  await broker.deleteFirstSegment()
  await expect.poll(() => values(OPEN, ABANDONED, ROLLED_BACK), WAIT).toEqual([0, 1, 0])
  expect(errors).toEqual([
    `half message 1 of producer group ${PRODUCER_GROUP} goes to TRANS_CHECK_MAX_TIME_TOPIC: ` +
      'retention deletes its segment',
  ])
  await running.ask(RequestCode.DECIDE_TRANSACTION, { msgId: 'key-open', isCommit: true })
  const { store } = running.server.broker
  await expect.poll(() => store.maxQueueOffset('T', 1), WAIT).toBe(2)
})

test('while sends are rejected, an open transaction is abandoned, and not lost', async () => {
  await using broker = await start()
  const { running, errors, values, send } = broker
  await sendHalf(running, 'open')
  for (let count = 0; count < 2; count += 1) await send('', 600_000)
  const { store } = running.server.broker
  const forced = { cleanFileForcibly: true, diskFreeBytesMin: 2 ** 40, cleanResourceIntervalMs: 50 }
  await running.server.broker.configure({ store: forced })
  await expect.poll(() => store.log.segments.startOffset, WAIT).toBeGreaterThan(0)
  await expect.poll(() => values(OPEN, ABANDONED), WAIT).toEqual([0, 1])
  expect(errors.filter((line) => line.startsWith('half message'))).toEqual([
    expect.stringContaining('goes to TRANS_CHECK_MAX_TIME_TOPIC'),
  ])
  expect(store.maxQueueOffset('TRANS_CHECK_MAX_TIME_TOPIC', 0)).toBe(1)
})

test('a disk without any room does not wait for transactions, and reports their loss', async () => {
  await using broker = await start()
  const { running, errors, values, send } = broker
  const rolledBack = await sendHalf(running, 'rolled back')
  await sendHalf(running, 'open')
  for (let count = 0; count < 2; count += 1) await send('', 600_000)
  const { log, retention } = running.server.broker.store
  const appends = vi.spyOn(log, 'append').mockReturnValue(AppendOutcome.DISK_FULL)
  const ending = endHalf(running, rolledBack, ROLLBACK)
  await retention.deleteBefore(log.segments.segmentBytes)
  appends.mockRestore()
  await ending
  await expect.poll(() => values(OPEN), WAIT).toEqual([0])
  expect(errors).toContainEqual(expect.stringMatching(/^half message 1 of .* expired before/))
  expect(await deliveredBodies(running)).toEqual([])
})

test('deleted messages of a delay level are reported before they are due', async () => {
  await using broker = await start()
  for (let count = 0; count < 3; count += 1) await broker.send('DELAY\u000118\u0002', 1)
  await broker.deleteFirstSegment()
  await expect.poll(() => broker.values(EXPIRED), WAIT).toEqual([3])
  expect(broker.errors).toEqual([
    'delay level 18: the messages 0 to 2 expired before they were delivered',
  ])
})
