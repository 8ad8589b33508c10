/** Goal: an update keeps queue counts and order unless it names them, and tells what it resets. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../../net/remoting/remoting-server.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { numbered, Subscription } from '../../broker/pop/pop-broker.ts'
import { commit } from '../../broker/retention/losses.ts'

let running: RunningStandalone
let admin: AdminClient

beforeAll(async () => {
  running = await RunningStandalone.start()
  admin = new AdminClient({ nameServers: [running.server.nameServerAddress] })
})
afterAll(async () => {
  await admin.close()
  await running[Symbol.asyncDispose]()
})

/** @returns the warnings */
async function run(line: string): Promise<string> {
  const place = ['-n', running.server.nameServerAddress, '-c', 'DefaultCluster']
  const { exitCode, stderr } = await callAgena(['admin', ...line.split(' '), ...place])
  expect(exitCode, stderr).toBe(0)
  return stderr
}

async function runList(command: string, entry: object): Promise<string> {
  using folder = temporaryFolder()
  writeFileSync(join(folder.path, 'list.json'), JSON.stringify([entry]))
  return await run(`${command} -f ${join(folder.path, 'list.json')}`)
}

const topicOf = (name: string) => admin.topics.config(running.server.brokerAddress, name)
const groupOf = async (name: string) =>
  (await admin.groups.configs(running.server.brokerAddress)).get(name)

test('of a topic', async () => {
  expect(await run('updateTopic -t Orders -r 12 -w 10 -o true -p 4')).toBe('')
  expect(await run('updateTopic -t Orders -a +reserve.time=48')).toBe(
    'warning: topic Orders: reset perm from 4 to 6\n',
  )
  expect(await runList('updateTopicList', { topicName: 'Orders', perm: 4 })).toBe('')
  expect(await topicOf('Orders')).toMatchObject({
    readQueueNums: 12,
    writeQueueNums: 10,
    order: true,
  })

  await run('updateTopic -t Orders -w 3')
  expect(await admin.nameServers.value('ORDER_TOPIC_CONFIG', 'Orders')).toMatch(/:3$/)
  expect(await run('updateTopic -t Orders -w 14 -o false')).toContain(
    'write 14 queues, but consumers read only 12',
  )
  expect(await topicOf('Orders')).toMatchObject({
    readQueueNums: 12,
    writeQueueNums: 14,
    order: false,
  })
})

test('of a group', async () => {
  expect(await run('updateSubGroup -g ledger -o true -q 4 -r 3 -d true')).toBe('')
  expect(await run('updateSubGroup -g ledger -r 5')).toBe(
    'warning: group ledger: reset consumeBroadcastEnable from true to false\n',
  )
  expect(await runList('updateSubGroupList', { groupName: 'ledger' })).toContain(
    'retryMaxTimes from 5 to 16',
  )
  expect(await groupOf('ledger')).toMatchObject({ consumeMessageOrderly: true, retryQueueNums: 4 })
})

test('fewer queues on purpose take effect, with the number of stranded messages', async () => {
  const reader = new Subscription(running.ask.bind(running), 'Quotes', 'traders')
  await reader.createTopic(4)
  await commit(reader, 0)
  await reader.send(numbered(7), { queueId: 2 })
  await reader.send(['consumed'], { queueId: 3 })
  const fields = { consumerGroup: 'traders', topic: 'Quotes', queueId: 3, commitOffset: 1 }
  await reader.demand(RequestCode.UPDATE_CONSUMER_OFFSET, fields)
  expect(await run('updateTopic -t Quotes -r 2 -w 2')).toContain(
    'readQueueNums=2: 7 for group traders. Set readQueueNums to 3 ',
  )
  expect(await topicOf('Quotes')).toMatchObject({ readQueueNums: 2 })
  expect(await run('updateTopic -t Quotes -r 3')).toBe('')
})

test("the remark that Java's broker leaves in a success is no warning", async () => {
  const remark = 'not set any response code'
  await using java = await RemotingServer.listen(
    { host: '127.0.0.1', port: 0 },
    {
      route: (code) => (request) =>
        code === RequestCode.GET_TOPIC_CONFIG
          ? createResponse(request, ResponseCode.TOPIC_NOT_EXIST)
          : createResponse(request, ResponseCode.SUCCESS, { remark }),
    },
  )
  const place = ['-n', running.server.nameServerAddress, '-b', `127.0.0.1:${java.port}`]
  const end = await callAgena(['admin', 'updateTopic', '-t', 'Orders', ...place])
  expect(end).toMatchObject({ exitCode: 0, stderr: '' })
})
