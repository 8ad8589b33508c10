/** Goal: a name server that fails delays one route, and gets one line in the log. */
import { expect, test, vi } from 'vitest'
import { TopicQueues } from '../../../../net/broker/assignment/topic-queues.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { ServerList } from '../../../../net/remoting/server-list.ts'

const [A, B] = ['127.0.0.1:1', '127.0.0.1:2']

test('the name server that has responded last is asked first', async () => {
  const asked: string[] = []
  const warn = vi.fn<(message: string) => void>()
  let failing: readonly string[] = []
  const invoke = async (address: string, request: RemotingCommand) => {
    asked.push(address)
    if (failing.includes(address)) throw new Error('no response')
    return createResponse(request, ResponseCode.TOPIC_NOT_EXIST)
  }
  const nameServers = new ServerList(() => [A, B])
  const logger = { ...silentLogger, warn }
  const queues = new TopicQueues({ nameServers, client: { invoke }, logger })
  const askedWithout = async (...down: string[]) => {
    failing = down
    await queues.route('T')
    return asked.splice(0)
  }
  expect(await askedWithout(A)).toEqual([A, B])
  expect(await askedWithout(A)).toEqual([B])
  expect(await askedWithout(A, B)).toEqual([B, A])
  expect(await askedWithout(B)).toEqual([B, A])
  expect(await askedWithout(B)).toEqual([A])
  expect(warn).toHaveBeenCalledTimes(2)
})
