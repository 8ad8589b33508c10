/** `agena store backup` beside a running broker, and a broker that starts on the copy. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Producer, PushConsumer, TransactionProducer } from '../../../net/client/index.ts'
import { startStandalone } from '../../../net/standalone/index.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { SMALL_STORE } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { bodies, tieredBroker } from '../broker/tier/tiered-broker.ts'

const HOUR_MS = 3_600_000
const WAIT = { timeout: 30_000 }

function start(dataDirectory: string, more = {}) {
  const broker = { store: SMALL_STORE, flushConsumerOffsetIntervalMs: 20, ...more }
  return startStandalone({ dataDirectory, namesrvPort: 0, brokerPort: 0, broker })
}

async function agena(...words: string[]) {
  await using program = new AgenaProcess(['store', ...words])
  return await program.ended
}

test('the copy has messages, offsets, schedules and open transactions', {
  timeout: 120_000,
}, async () => {
  using folder = temporaryFolder('backup')
  const [data, copy] = [join(folder.path, 'data'), join(folder.path, 'copy')]
  const got: string[] = []
  const consume = (nameServers: string[]) =>
    PushConsumer.start({
      nameServers,
      group: 'billing',
      consumeFrom: 'first',
      subscriptions: { Orders: '*' },
      onMessage: async (messages) => {
        got.push(...[messages].flat().map(({ body }) => Buffer.from(body).toString()))
        return 'success'
      },
    })
  let acknowledged = 0
  let scheduled: { messageId: string }
  {
    await using server = await start(data)
    const nameServers = [server.nameServerAddress]
    await using producer = await Producer.start({ nameServers, group: 'shop' })
    const payers = { nameServers, group: 'payers', checkTransaction: () => 'unknown' as const }
    await using payer = await TransactionProducer.start(payers)
    await producer.send({ topic: 'Orders', body: 'consumed' })
    const consumer = await consume(nameServers)
    await expect.poll(() => got, WAIT).toEqual(['consumed'])
    await consumer.close()
    await producer.send({ topic: 'Orders', body: '待处理' })
    scheduled = await producer.send({ topic: 'Orders', body: 'scheduled', delayMs: HOUR_MS })
    await payer.sendInTransaction({ topic: 'Orders', body: 'open' }, async () => 'unknown')
    await producer.send({ topic: 'Load', body: 'first' })
    acknowledged = server.broker.store.log.writtenOffset
    await using backup = new AgenaProcess(['store', 'backup', '--quiet', data, copy])
    while (backup.child.exitCode === null)
      await producer.send({ topic: 'Load', body: 'x'.repeat(500) })
    expect(await backup.ended).toMatchObject({ exitCode: 0, stderr: '' })
    expect((await agena('backup', data, copy)).stderr).toContain('STORE_DIRECTORY_UNUSABLE')
  }
  {
    const checks = { transactionTimeoutMs: 100, transactionCheckIntervalMs: 100 }
    await using server = await start(copy, checks)
    const nameServers = [server.nameServerAddress]
    expect(server.broker.store.log.writtenOffset).toBeGreaterThanOrEqual(acknowledged)
    const payers = { nameServers, group: 'payers', checkTransaction: () => 'commit' as const }
    await using payer = await TransactionProducer.start(payers)
    await payer.sendInTransaction({ topic: 'Load', body: 'registers' }, async () => 'commit')
    await using _consumer = await consume(nameServers)
    await expect.poll(() => got.toSorted(), WAIT).toEqual(['consumed', 'open', '待处理'])
    await using program = new AgenaProcess([
      'timer',
      'list',
      '--topic',
      'Orders',
      '-n',
      server.nameServerAddress,
    ])
    expect((await program.ended).stdout).toContain(scheduled.messageId)
  }
  expect(await agena('verify', '--all', copy)).toMatchObject({ exitCode: 0 })
})

test('the backup of a store with a tier says what it depends on', async () => {
  using folder = temporaryFolder('backup')
  await using tiered = await tieredBroker()
  const { broker } = tiered.running
  await (await tiered.running.subscribe()).send(bodies(15))
  await tiered.evict()
  const { stdout } = await agena('backup', broker.store.layout.root, join(folder.path, 'copy'))
  expect(stdout).toMatch(/from offset ([1-9]\d*) .*\n.*before offset \1 .*\n.*tierReadOnly=true/)
})
