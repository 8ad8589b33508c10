/** Goal: a broker that hangs holds up no subscription to the names of others. */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import type { ClientInstance } from '../../../../net/client/instance/client-instance.ts'
import { ClientLog } from '../../../../net/client/instance/client-log.ts'
import { ClientError } from '../../../../net/client/message/client-error.ts'
import { LiteSubscription } from '../../../../net/client/pop/lite-subscription.ts'
import { NEXT_VERSION_FIELD } from '../../../../net/protocol/lite-topic.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

/** Two brokers, whose names are their addresses. Only `a` has messages, in the name `ann`. */
function open(offers?: Record<'a' | 'b', number>) {
  const got = { a: [] as string[], b: [] as string[] }
  const state = { hang: undefined as Promise<void> | undefined }
  const invoke = async (address: 'a' | 'b', request: RemotingCommand) => {
    if (address === 'b') await state.hang
    const topic = request.extFields.get('topic')
    if (topic === undefined) {
      const [{ action, liteTopicSet, version }] = JSON.parse(String(request.body)).subscriptionSet
      const line = [action, String(liteTopicSet), version ?? []].flat().join(' ')
      if (action !== 'PARTIAL_ADD' || liteTopicSet.length > 0) got[address].push(line)
      const offer = offers && ([NEXT_VERSION_FIELD, String(offers[address])] as const)
      return createResponse(request, 0, { extFields: new Map(offer && [offer]) })
    }
    const offset = address === 'a' && topic?.endsWith('$ann') ? '1' : '0'
    return createResponse(request, 0, { extFields: new Map([['offset', offset]]) })
  }
  const instance = {
    clientId: 'c',
    log: new ClientLog(silentLogger),
    routes: { masterAddress: String, address: String, addresses: [] },
    brokers: { invoke, invokeChecked: invoke },
  } as unknown as ClientInstance
  const lite = new LiteSubscription({ instance, group: 'G', topic: 'Chats' })
  lite.assign(new Set(['a', 'b']))
  return { got, lite, state, [Symbol.dispose]: () => lite.stop() }
}

test('a slow broker gets the changes later, in their order', async () => {
  using clock = new TestClock()
  using place = open()
  const { got, lite, state } = place
  const hang = Promise.withResolvers<void>()
  state.hang = hang.promise
  await clock.hurry(lite.add('bo'), 1500)
  await Promise.all([lite.add('ann', { tail: 1 }), lite.remove('bo'), lite.ensureAt('a')])
  expect(got.b).toEqual([])
  hang.resolve()
  await expect.poll(() => got.b).toEqual(['PARTIAL_ADD bo', 'PARTIAL_ADD ann', 'PARTIAL_REMOVE bo'])
})

test('a silent broker gets the adds that it has missed, but no name with a start', async () => {
  using clock = new TestClock()
  using place = open()
  const { got, lite, state } = place
  await lite.ensureAt('a')
  got.a.length = 0
  const timeout = Promise.withResolvers<void>()
  state.hang = timeout.promise
  const added = lite.add(['bo', 'cy'])
  await expect.poll(() => got.a).toHaveLength(1)
  timeout.reject(new ClientError('CLIENT_TIMEOUT', 'no response'))
  await added
  await lite.remove('cy')
  await expect(lite.add('di', 'last')).rejects.toMatchObject({ code: 'CLIENT_TIMEOUT' })
  state.hang = undefined
  await clock.hurry(expect.poll(() => got.b).toEqual(['PARTIAL_ADD bo', 'COMPLETE_ADD bo']), 500)
})

test('an add has the highest version on offer, also where it arrives late', async () => {
  const offers = { a: 3, b: 7 }
  using place = open(offers)
  const { got, lite, state } = place
  await lite.add('ann')
  state.hang = Promise.reject(new ClientError('CLIENT_TIMEOUT', 'no response'))
  await expect(state.hang).rejects.toThrow('no response')
  for (const name of ['bo', 'cy']) {
    offers.a += 10
    await lite.add(name)
  }
  state.hang = undefined
  await lite.ensureAt('b')
  const adds = ['PARTIAL_ADD ann 7', 'PARTIAL_ADD bo 13', 'PARTIAL_ADD cy 23']
  expect(got).toEqual({ a: adds, b: [...adds, 'COMPLETE_ADD ann,bo,cy'] })
})

test('a notice that crosses an add is checked by a repetition', async () => {
  using place = open()
  const { got, lite, state } = place
  await lite.ensureAt('a')
  const hang = Promise.withResolvers<void>()
  state.hang = hang.promise
  const added = lite.add('ann')
  await expect.poll(() => got.a).toContain('PARTIAL_ADD ann')
  expect(lite.evict('ann', 'b')).toBe(false)
  hang.resolve()
  await added
  await expect.poll(() => got.b).toEqual(['PARTIAL_ADD ann', 'COMPLETE_ADD ann'])
  expect([lite.evict('ann', 'b'), lite.names]).toEqual([true, []])
})
