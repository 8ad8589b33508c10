/** Goal: a slave accepts no change that its master would undo. */
import { expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { NameServer } from '../../../../net/namesrv/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { RemotingServer } from '../../../../net/remoting/remoting-server.ts'
import type { RequestHandler } from '../../../../net/remoting/request-routes.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { createTopic } from '../../../helpers/popping.ts'

const CHANGES = [
  'AUTH_CREATE_USER',
  'AUTH_UPDATE_USER',
  'AUTH_DELETE_USER',
  'AUTH_CREATE_ACL',
  'AUTH_UPDATE_ACL',
  'AUTH_DELETE_ACL',
  'UPDATE_RATE_LIMIT',
  'DELETE_RATE_LIMIT',
  'SET_MESSAGE_REQUEST_MODE',
  'DELETE_SUBSCRIPTION',
  'INVOKE_BROKER_TO_RESET_OFFSET',
  'CLONE_GROUP_OFFSET',
  'UPDATE_AND_CREATE_SUBSCRIPTIONGROUP',
  'UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST',
  'DELETE_SUBSCRIPTIONGROUP',
  'UPDATE_AND_GET_GROUP_FORBIDDEN',
  'UPDATE_AND_CREATE_TOPIC',
  'UPDATE_AND_CREATE_TOPIC_LIST',
  'DELETE_TOPIC_IN_BROKER',
] as const

async function deleteTopicAtSlave(pair: BrokerPair): Promise<string> {
  const { code, remark } = await pair.ask('slave', RequestCode.DELETE_TOPIC_IN_BROKER, {
    topic: 'Unused',
  })
  return `${code} ${remark}`
}

test('without its master, a slave rejects every change', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  await using pair = new BrokerPair(nameServer.address)
  await using admin = new AdminClient({ nameServers: [nameServer.address] })
  await pair.startMaster()
  await createTopic(admin, pair.masterAddress, 'T', 1)
  await pair.startSlave()
  await expect.poll(() => deleteTopicAtSlave(pair)).toMatch(/^0 /)
  await pair.stop('master')
  await expect.poll(() => deleteTopicAtSlave(pair)).toMatch(/^14 .*no master/)
  for (const name of CHANGES) {
    const { code } = await pair.ask('slave', RequestCode[name], {})
    expect(code, name).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
  }
  await expect(admin.offsets.clone('g', 'h', 'T')).rejects.toMatchObject({
    code: 'CLIENT_BROKER_NOT_FOUND',
  })
})

test('the slave of a RocketMQ master changes only its own tables', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster()
  await using client = new RemotingClient()
  /** Hides the request and the setting by which a slave knows an Agena master. */
  const relay: RequestHandler = async (request) => {
    const { code, remark, extFields, body } = await client.invoke(
      pair.masterAddress,
      { ...request },
      60_000,
    )
    const hidden = Buffer.from(body.toString('latin1').replace(/^slaveOf=.*/m, ''), 'latin1')
    return createResponse(request, code, { remark, extFields, body: hidden })
  }
  const route = (code: number) => (code === RequestCode.SYNC_TABLES ? undefined : relay)
  await using master = await RemotingServer.listen({ port: 0 }, { route })
  await pair.startBroker('slave', [`slaveOf=${master.address}`])
  const deleteUser = () => pair.ask('slave', RequestCode.AUTH_DELETE_USER, { username: 'app' })
  await expect.poll(() => deleteTopicAtSlave(pair)).toMatch(/^14 .*at its master/)
  await expect.poll(deleteUser).toMatchObject({ code: 0 })
  await pair.stop('master')
  await expect.poll(() => deleteTopicAtSlave(pair)).toMatch(/^14 .*no master/)
  expect(await deleteUser()).toMatchObject({ code: 0 })
})
