/**
 * Goal: an operator creates, changes and deletes what a cluster has, and a script can read it all.
 * Method: the whole command in this process, with a broker of its own. The interop lane compares
 * the texts with those of mqadmin.
 */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { runAdmin } from '../../../../net/cli/admin/run-admin.ts'
import { SUBCOMMANDS } from '../../../../net/cli/admin/subcommands.ts'
import { Producer } from '../../../../net/client/index.ts'
import { type Standalone, startStandalone } from '../../../../net/standalone/index.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'

let server: Standalone
let folder: string
let complaints = ''

beforeAll(async () => {
  server = await startStandalone({ temporary: true })
  folder = await mkdtemp(join(tmpdir(), 'agena-admin-'))
  const options = { nameServers: [server.nameServerAddress], group: 'writers' }
  await using producer = await Producer.start(options)
  await producer.send({ topic: 'Orders', body: 'first' })
})

afterAll(async () => {
  await server.close()
  await rm(folder, { recursive: true })
})

beforeEach(() => {
  complaints = ''
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    complaints += String(text)
    return true
  })
})

afterEach(() => {
  vi.restoreAllMocks()
  process.exitCode = undefined
})

/** The output of a command; BROKER stands for the broker's address. */
async function run(line: string): Promise<string> {
  const words = line.replace('BROKER', server.brokerAddress).split(' ')
  let output = ''
  await runAdmin([...words, '-n', server.nameServerAddress], (text) => {
    output += `${text}\n`
    return Promise.resolve()
  })
  return output
}

async function json(line: string): Promise<unknown> {
  return JSON.parse(await run(`${line} --json`))
}

test('a topic is created, changed and deleted', async () => {
  const created = await run('updateTopic -c DefaultCluster -t Bills -r 2 -w 2 -o true')
  expect(created).toContain('create topic to ')
  expect(created).toContain('orderConf=[')
  expect(await json('topicStatus -t Bills')).toMatchObject({ queues: [{ queueId: 0 }, {}] })
  expect(await run('updateTopicPerm -t Bills -p 4 -b BROKER')).toContain('from 6 to 4')
  expect(await run('topicRoute -t Bills')).toContain('"perm":4')
  await run('deleteTopic -t Bills -c DefaultCluster')
  await expect(run('topicStatus -t Bills')).rejects.toThrow(
    'agena admin topicList shows the topics',
  )
})

test('topics come from a file', async () => {
  const path = join(folder, 'topics.json')
  await writeFile(path, '[{"topicName":"FromFile","readQueueNums":3,"writeQueueNums":3}]')
  expect(await run(`updateTopicList -b BROKER -f ${path}`)).toContain('success')
  expect(await run('topicRoute -t FromFile')).toContain('"writeQueueNums":3')
})

test("topics and groups are copied from another broker's tables, without its own", async () => {
  const dataDirectory = join(folder, 'other')
  const broker = { brokerName: 'other', clusterName: 'Others', store: SMALL_STORE }
  const other = await startStandalone({ dataDirectory, namesrvPort: 0, brokerPort: 0, broker })
  try {
    await run(`updateTopic -b ${other.brokerAddress} -t Copied -r 3 -w 3 -a +message.type=FIFO`)
    await run(`updateSubGroup -b ${other.brokerAddress} -g copiers -r 7`)
  } finally {
    await other.close()
  }
  for (const _ of ['creates', 'repeats']) {
    await run(`updateTopicList -b BROKER -f ${dataDirectory}/config/topics.json`)
    await run(`updateSubGroupList -b BROKER -f ${dataDirectory}/config/subscriptionGroup.json`)
  }
  expect([complaints, process.exitCode]).toEqual(['', undefined])
  await run(`exportMetadata -b BROKER -t -f ${folder}`)
  const { topicConfigTable } = JSON.parse(await readFile(join(folder, 'topic.json'), 'utf8'))
  expect(topicConfigTable.Copied).toMatchObject({
    writeQueueNums: 3,
    attributes: { 'message.type': 'FIFO' },
  })
  expect(await run('topicList')).not.toMatch(/other/i)
  expect(await run('getConsumerConfig -g copiers')).toMatch(/retryMaxTimes *= +7/)
})

test.each(['{"topics":[]}', '"Orders"', '[{"topicName":', '[7]'])(
  'a file with %s is rejected by name',
  async (contents) => {
    const path = join(folder, 'wrong.json')
    await writeFile(path, contents)
    for (const command of ['updateTopicList', 'updateSubGroupList']) {
      await expect(run(`${command} -b BROKER -f ${path}`)).rejects.toThrow(`${path}: `)
    }
  },
)

test('users and permissions are made and shown', async () => {
  await run('createUser -b BROKER -u alice -p secret')
  await run('updateUser -b BROKER -u alice -s disable')
  expect(await json('getUser -b BROKER -u alice')).toMatchObject({ userStatus: 'disable' })
  await run('createAcl -b BROKER -s User:alice -r Topic:Orders -a Pub,Sub -d Allow')
  expect(await run('listAcl -b BROKER')).toContain('[Pub, Sub]')
  await run('deleteUser -b BROKER -u alice')
  expect(await json('listUser -b BROKER')).toMatchObject({ users: [] })
})

test('metadata is exported', async () => {
  expect(await run(`exportMetadata -c DefaultCluster -f ${folder}`)).toContain('metadata.json')
  const metadata = JSON.parse(await readFile(join(folder, 'metadata.json'), 'utf8'))
  expect(Object.keys(metadata.topicConfigTable)).toContain('Orders')
  expect(Object.keys(metadata.topicConfigTable)).not.toContain('TBW102')
})

const SHOWING = [
  'clusterList',
  'clusterList -m',
  'topicList -c',
  'topicRoute -t Orders -l',
  'topicClusterList -t Orders',
  'allocateMQ -t Orders -i a,b',
  'statsAll -t Orders',
  'brokerConsumeStats -b BROKER',
  'brokerStatus -c DefaultCluster',
  'getBrokerConfig -b BROKER',
  'getNamesrvConfig',
  'haStatus -c DefaultCluster',
  'resetMasterFlushOffset -b BROKER -o 0',
  'setCommitLogReadAheadMode -b BROKER -m 1',
  'getColdDataFlowCtrInfo -b BROKER',
  'switchTimerEngine -b BROKER -e F',
  'rocksDBConfigToJson -b BROKER',
  'checkRocksdbCqWriteProgress -c DefaultCluster',
  'producer -b BROKER',
]
test.each(SHOWING)('%s prints text and JSON', async (line) => {
  expect(await run(line)).not.toMatch(/undefined|\[object/)
  expect(await json(line)).toBeTypeOf('object')
})

test.each(
  SUBCOMMANDS.filter(({ javaFeature }) => javaFeature !== undefined).map((one) => one.name),
)('%s says that Agena lacks the feature', async (name) => {
  const lines: Record<string, string> = {
    updateColdDataFlowCtrGroupConfig: '-b BROKER -g readers -v 1',
    removeColdDataFlowCtrGroupConfig: '-b BROKER -g readers',
    addBroker: '-c BROKER -b broker.conf',
    removeBroker: '-c BROKER -b cluster:name:0',
    updateStaticTopic: '-b a -t Orders -qn 1',
    remappingStaticTopic: '-b a -t Orders',
    exportMetadataInRocksDB: '-p store -t topics',
    exportPopRecord: '-b BROKER',
  }
  const error = await run(`${name} ${lines[name]}`).then(
    () => undefined,
    (reason: unknown) => reason,
  )
  expect(complaints + String(error)).toMatch(/Apache RocketMQ|reads no RocksDB/)
})

test.each(
  Object.entries({
    getBrokerLiteInfo: '-b BROKER',
    getParentTopicInfo: '-p Orders',
    getLiteTopicInfo: '-p Orders -l a',
    getLiteClientInfo: '-p Orders -g readers -c a',
    getLiteGroupInfo: '-p Orders -g readers',
    triggerLiteDispatch: '-p Orders -g readers',
  }),
)('%s names the setting that it needs', async (name, options) => {
  await expect(run(`${name} ${options}`)).rejects.toThrow('enableLmq=true')
})

test.each([
  ['topicStat', 'there is no command topicStat: did you mean topicStatus?'],
  ['topicStatus', '-t, --topic is missing'],
  ['topicStatus Orders', '-t, --topic is missing: write -t Orders'],
  ['brokerStatus', '-b, --brokerAddr or -c, --clusterName is missing'],
  ['brokerStatus -b a:1 -c b', 'give only one of -b, --brokerAddr or -c, --clusterName'],
  ['brokerStatus -b nonsense', '-b, --brokerAddr must be host:port, not nonsense'],
  ['clusterList -i 0', '-i, --interval must be an integer from 1 on, not 0'],
  ['updateOrderConf -t a -m put', 'put needs -v, --orderConf'],
])('%s is refused: %s', async (line, message) => {
  await expect(run(line)).rejects.toThrow(message)
  expect(complaints).toContain(message)
  expect(complaints).toContain('--help')
})

test('a name server that is down does not hide the others', async () => {
  let output = ''
  const nameServers = `127.0.0.1:1;${server.nameServerAddress}`
  await runAdmin(
    ['wipeWritePerm', '-b', server.broker.config.brokerName, '-n', nameServers],
    (text) => {
      output += text
      return Promise.resolve()
    },
  )
  expect(output).toContain(`in name server[${server.nameServerAddress}] OK`)
  expect(complaints).toContain('name server 127.0.0.1:1')
  expect(process.exitCode).toBe(1)
  await run(`addWritePerm -b ${server.broker.config.brokerName}`)
})

test('an unknown cluster is told the known ones', async () => {
  await expect(run('brokerStatus -c Nonsense')).rejects.toThrow('there is DefaultCluster')
})

test('help is shown for each way to ask for it', async () => {
  expect(await run('help clusterList')).toContain('agena admin clusterList [-m]')
  expect(await run('clusterlist -h')).toContain('agena admin clusterList [-m]')
})

test.each([
  'wipeWritePerm -b mistyped',
  'addWritePerm -b mistyped',
  'cloneGroupOffset -s mistyped -d others -t Orders',
  'copyUser -f BROKER -t BROKER -u mistyped',
])('%s does not succeed', async (line) => {
  await run(line.replaceAll('BROKER', server.brokerAddress)).catch((error: Error) => {
    complaints += error.message
    process.exitCode = 1
  })
  expect([process.exitCode, complaints]).toEqual([1, expect.stringContaining('mistyped')])
})
