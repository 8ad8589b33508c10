/**
 * Goal: an operator sees how far groups are, moves their offsets, and finds messages.
 * Method: the whole command in this process, with a broker and a consumer of its own. The interop
 * lane compares the texts with those of mqadmin.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { runAdmin } from '../../../../net/cli/admin/run-admin.ts'
import { Producer, PushConsumer, type SendResult } from '../../../../net/client/index.ts'
import { type Standalone, startStandalone } from '../../../../net/standalone/index.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const folder = temporaryFolder()
const dataDirectory = join(folder.path, 'store')
const received: string[] = []
let server: Standalone
let consumer: PushConsumer
let first: SendResult

beforeAll(async () => {
  const broker = { traceTopicEnable: true }
  server = await startStandalone({ temporary: true, dataDirectory, broker })
  await run('updateTopic -c DefaultCluster -t Orders -r 2 -w 2')
  const client = { nameServers: [server.nameServerAddress], enableTrace: true }
  const producer = await Producer.start({ ...client, group: 'writers' })
  const send = (tags: string, queueId: number): Promise<SendResult> =>
    producer.send(
      { topic: 'Orders', body: `${tags} order`, tags, keys: `key-${tags}` },
      { selector: (queues) => queues.find((queue) => queue.queueId === queueId)! },
    )
  first = await send('paid', 0)
  await send('open', 0)
  await send('paid', 1)
  await producer.close()
  consumer = await PushConsumer.start({
    ...client,
    group: 'readers',
    subscriptions: { Orders: '*' },
    consumeFrom: 'first',
    persistIntervalMs: 200,
    onMessage: async (messages) => {
      received.push(...messages.map(({ messageId }) => messageId))
      return 'success'
    },
  })
  await vi.waitUntil(() => received.length === 3, 20_000)
})

afterAll(async () => {
  await consumer.close()
  await server.close()
  folder[Symbol.dispose]()
})

/** The output of a command. BROKER, NAME, ID and CLIENT stand for those of the test. */
async function run(line: string): Promise<string> {
  const words = line
    .replace('BROKER', server.brokerAddress)
    .replace('NAME', first?.queue.brokerName)
    .replace('ID', first?.messageId)
    .replace('CLIENT', consumer?.clientId)
    .split(' ')
  let output = ''
  await runAdmin([...words, '-n', server.nameServerAddress], (text) => {
    output += `${text}\n`
    return Promise.resolve()
  })
  return output
}

/** The values that a command prints. */
async function json(line: string): Promise<readonly unknown[]> {
  const lines = (await run(`${line} --json`)).trimEnd().split('\n')
  return lines.map((value) => JSON.parse(value))
}

async function offsetsOf(group: string): Promise<readonly number[]> {
  const [progress] = await json(`consumerProgress -g ${group} -t Orders`)
  const { queues } = progress as { queues: { topic: string; consumerOffset: number }[] }
  return queues.filter(({ topic }) => topic === 'Orders').map((queue) => queue.consumerOffset)
}

test('a group and its consumer are shown', async () => {
  await vi.waitFor(async () => expect(await offsetsOf('readers')).toEqual([2, 1]), 10_000)
  // The retry topic of a POP consumer names no group.
  await run('updateTopic -c DefaultCluster -t %RETRY%readers_Orders')
  expect(await json('consumerProgress')).toMatchObject([[{ group: 'readers', count: 1, lag: 0 }]])
  expect(await run('consumerProgress -g readers -s true')).toContain('Consume Diff Total: 0')
  expect(await run('consumerConnection -g readers')).toContain('MessageModel: CLUSTERING')
  expect(await run('consumerStatus -g readers -i CLIENT')).toContain('#Consumer MQ Detail#')
  expect(await json('consumerStatus -g readers')).toMatchObject([[{ info: { properties: {} } }]])
  expect(await run('getConsumerConfig -g readers')).toMatch(/retryMaxTimes += {2}16/)
})

test('offsets of a group are cloned, moved and skipped', async () => {
  await run('updateSubGroup -c DefaultCluster -g others -r 3')
  await run('cloneGroupOffset -s readers -d others -t Orders')
  expect(await offsetsOf('others')).toEqual([2, 1])
  await run('resetOffsetByTime -g others -t Orders -s 0')
  expect(await offsetsOf('others')).toEqual([0, 0])
  await run('resetOffsetByTime -g others -t Orders -s now -b BROKER -q 0 -o 1')
  expect(await offsetsOf('others')).toEqual([1, 0])
  await expect(
    run('resetOffsetByTime -g others -t Orders -s 0 -b BROKER -q 0 -o 9'),
  ).rejects.toThrow('has offsets from 0 to 2')
  await run('skipAccumulatedMessage -g others -t Orders')
  expect(await offsetsOf('others')).toEqual([2, 1])
  await run('deleteSubGroup -c DefaultCluster -g others -r true')
  await expect(run('getConsumerConfig -g others')).rejects.toThrow('no broker has the group')
})

test('a message is found by its ids, keys and offset', async () => {
  const message = { message: { body: 'paid order' } }
  const consumed = { ...message, consumptions: [{ group: 'readers', state: 'CONSUMED' }] }
  expect(await json('queryMsgById -t Orders -i ID')).toMatchObject([consumed])
  expect(await json('queryMsgByUniqueKey -t Orders -i ID -a')).toMatchObject([consumed])
  expect(await json('queryMsgByOffset -t Orders -b NAME -i 0 -o 0')).toMatchObject([message])
  expect(await json('queryMsgByKey -t Orders -k key-paid')).toMatchObject([[{}, {}]])
  expect(await run('queryMsgByKey -t Orders -k paid -p T')).toContain('@T@paid@')
  expect(await json('queryCq -t Orders -q 0 -i 0 -g readers')).toMatchObject([{ maxQueueIndex: 2 }])
  await expect(run('queryMsgById -t Orders -i nonsense')).rejects.toThrow('has no message nonsense')
})

test('a message is handed to a consumer again', async () => {
  expect(await run('queryMsgById -t Orders -i ID -g readers -d CLIENT')).toContain('CR_SUCCESS')
  expect(received.filter((id) => id === first.messageId)).toHaveLength(2)
})

test('messages of a topic are printed by tag and number', async () => {
  expect((await run('printMsg -t Orders -s paid')).match(/BODY: paid order/g)).toHaveLength(2)
  expect(await run('printMsgByQueue -t Orders -a NAME -i 0 -f true')).toContain('Tag: open')
  expect((await run('consumeMessage -t Orders -c 2')).match(/MSGID/g)).toHaveLength(2)
})

test('messages are sent, and found in the file of the log', async () => {
  expect(await run('sendMessage -t Orders -p hello -c new -b NAME -i 1')).toContain('SEND_OK')
  expect(await run('sendMessage -t Orders -p hello -b NAME')).toContain('SEND_OK')
  await expect(run('sendMessage -t Orders -p hello -b NAME -i 7')).rejects.toThrow('with number 7')
  expect(await run('checkMsgSendRT -t Orders -a 2')).toContain('Avg RT: ')
  const path = join(dataDirectory, 'commitlog', '0'.repeat(20))
  expect((await readFile(path)).length).toBeGreaterThan(0)
  const [messages] = await json(`dumpCompactionLog -f ${path}`)
  expect(messages).toContainEqual(expect.objectContaining({ body: 'hello', tags: 'new' }))
})

test('who sent and consumed a message is shown', async () => {
  // Sends the waiting traces.
  await consumer.close()
  const traces = await run('queryMsgTraceById -i ID')
  expect(traces).toMatch(/^Pub +writers .* success/m)
  expect(traces).toMatch(/^Sub +readers .* success/m)
})

test('consumerProgress names a topic in which the group has no offsets', async () => {
  await expect(run('consumerProgress -g readers -t Order')).rejects.toMatchObject({
    code: 'ADMIN_NOT_FOUND',
    message: expect.stringContaining('of the group readers in Order: omit -t'),
  })
})
