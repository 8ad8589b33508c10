/** Goal: a name server that fails delays one route, and gets one line in the log. */
import { expect, test, vi } from 'vitest'
import { nextTurn, performance } from '../../../../engine/base/real-timers.ts'
import { TopicQueues } from '../../../../net/broker/assignment/topic-queues.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { ServerList } from '../../../../net/remoting/server-list.ts'

const [A, B] = ['127.0.0.1:1', '127.0.0.1:2']

test('after a failure, the next name server is asked first', async () => {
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

test('the first name server is asked again when it is back, and delays nobody before', async () => {
  let nowMs = 0
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  const asked: string[] = []
  let ofFirst: () => Promise<unknown> = () => Promise.reject(new Error('no response'))
  const invoke = async (address: string, request: RemotingCommand) => {
    asked.push(address)
    if (address === A) await ofFirst()
    return createResponse(request, ResponseCode.TOPIC_NOT_EXIST)
  }
  const nameServers = new ServerList(() => [A, B])
  const queues = new TopicQueues({ nameServers, client: { invoke }, logger: silentLogger })
  const askedAt = async (atMs: number) => {
    nowMs = atMs
    await queues.route('T')
    await nextTurn()
    return asked.splice(0)
  }
  expect(await askedAt(0)).toEqual([A, B])
  expect(await askedAt(1_000)).toEqual([B])
  expect(await askedAt(10_000)).toEqual([A, B])
  const hanging = Promise.withResolvers<void>()
  ofFirst = () => hanging.promise
  expect(await askedAt(20_000)).toEqual([A, B])
  expect(await askedAt(20_001)).toEqual([B])
  hanging.resolve()
  await nextTurn()
  expect(await askedAt(20_002)).toEqual([A])
})
