/** The store of a killed DLedger broker is converted, and Java's clients continue on Agena. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../scripts/java/free-ports.ts'
import { runAgena } from '../helpers/agena-process.ts'
import { TestTransactionProducer } from './conformance/transaction-producer.ts'
import { startJavaBroker, TIMER_FLUSHES } from './java-peers.ts'
import { describeAgenaAlone, startCluster } from './lane.ts'
import { contents, long, numbered, Suite } from './suite.ts'

const SHARED = {
  mappedFileSizeCommitLog: '65536',
  mappedFileSizeTimerLog: '1048576',
  maxMessageSize: '32768',
  recallMessageEnable: 'true',
}
const WAIT = { timeout: 60_000, interval: 200 }
/** As delay level 3. Only a recall lies between the send and the kill. */
const DELAY_MS = 10_000

describeAgenaAlone('a DLedger store', () => {
  const suite = new Suite('java', {}, async (options) => {
    const settings = {
      ...SHARED,
      ...TIMER_FLUSHES,
      enableDLegerCommitLog: 'true',
      dLegerGroup: 'raft',
      dLegerSelfId: 'n0',
      dLegerPeers: `n0-127.0.0.1:${await freePort()}`,
      transactionTimeOut: '600000',
      transactionOpBatchInterval: '50',
      appendTopicForTimerDeleteKey: 'true',
    }
    return startJavaBroker({ ...options, settings })
  })

  function startProducer(): Promise<TestTransactionProducer> {
    const { nameServer } = suite.cluster
    return TestTransactionProducer.start(suite.toolbox, { nameServer, group: 'P-payers' })
  }

  async function convert(): Promise<void> {
    await suite.cluster.kill()
    const dataDirectory = join(suite.scratch, 'converted')
    const end = await runAgena(['store', 'convert', suite.cluster.dataDirectory, dataDirectory])
    expect(end).toMatchObject({ exitCode: 0 })
    const settings = { ...SHARED, transactionTimeOut: '1000', transactionCheckInterval: '1000' }
    suite.cluster = await startCluster('agena', { scratch: suite.scratch, dataDirectory, settings })
  }

  test('keeps batches, scheduled messages, recalls and open transactions', async () => {
    const isElected = async () => /interop-a\s+0\s/.test((await suite.admin('clusterList')).stdout)
    await expect.poll(isElected, WAIT).toBe(true)
    await suite.createTopic('Orders', 2)
    const [singles, batch] = [long('订单', 50), numbered('batch', 20)]
    await suite.produce('Orders', singles)
    await suite.produce('Orders', batch, 'batch')
    const before = await startProducer()
    await before.send('Orders', {
      committed: { local: 'COMMIT_MESSAGE', checked: 'ROLLBACK_MESSAGE' },
      'rolled back': { local: 'ROLLBACK_MESSAGE', checked: 'COMMIT_MESSAGE' },
      open: { local: 'UNKNOW', checked: 'COMMIT_MESSAGE' },
    })
    await before.stop()
    // Java stores decisions in batches, and would repeat one that a kill has lost.
    const isDecided = async () =>
      / 0 +0 +[1-9]/.test(
        (await suite.admin('topicStatus', '-t', 'RMQ_SYS_TRANS_OP_HALF_TOPIC')).stdout,
      )
    await expect.poll(isDecided, WAIT).toBe(true)
    const deliverAtMs = Date.now() + DELAY_MS
    const scheduled = ['recalled', 'scheduled'].map((body) => ({ body, deliverAtMs }))
    const [first] = await suite.produce('Orders', [...scheduled, { body: 'level', delayLevel: 3 }])
    const { nameServer } = suite.cluster
    const recall = { nameServer, group: 'P-recalls', topic: 'Orders' }
    const recallHandle = first?.recallHandle ?? ''
    expect((await suite.toolbox.recall({ ...recall, recallHandle })).failure).toBeUndefined()

    await convert()
    const after = await startProducer()
    await after.send('Orders', { new: { local: 'COMMIT_MESSAGE', checked: 'COMMIT_MESSAGE' } })
    const others = ['committed', 'open', 'scheduled', 'level', 'new'].map((body) => ({ body }))
    const all = [...singles, ...batch, ...others]
    const received = await suite.consume({ topic: 'Orders', group: 'G-after' }, all.length)
    expect(contents(received)).toEqual(contents(all))
    expect(await after.checks()).toContain('open')
    await after.stop()
    const { stdout } = await suite.admin('queryMsgByKey', '-t', 'Orders', '-k', 'key-49')
    expect(stdout).toContain(received.find(({ keys }) => keys?.startsWith('key-49'))?.msgId)
  })
})
