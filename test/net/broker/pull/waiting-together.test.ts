/** Pulls wait without a read. Those that one write wakes share one if they ask for the same. */
import { expect, test, vi } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { DrivenBroker } from '../../../helpers/driven-broker.ts'
import { type Fields, requestOf } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const { GET_MAX_OFFSET, PULL_MESSAGE, SEND_MESSAGE_V2 } = RequestCode
const WAITING = { queueOffset: 1, sysFlag: 6, suspendTimeoutMillis: 60_000, subscription: '*' }

const sendOf = (queueId: number, tag: string, body: string) =>
  requestOf(
    SEND_MESSAGE_V2,
    sendFields('T', { e: queueId, i: `TAGS\x01${tag}` }),
    Buffer.from(body),
  )

test('each of the pulls that wait together gets what it has asked for', async () => {
  await using broker = await DrivenBroker.start({ brokerFastFailureEnable: false })
  const peer = await RawPeer.connect(broker.server.port)
  peer.send(sendOf(0, 'a', 'old'), sendOf(1, 'a', 'old'))
  await peer.receive(2)
  const asked: [Fields, string][] = [
    [{}, '<1><2>'],
    [{}, '<1><2>'],
    [{ maxMsgNums: 1 }, '<1>'],
    [{}, '<1><2>'],
    [{ maxMsgBytes: 1 }, '<1>'],
    [{}, '<1><2>'],
    [{ subscription: 'b' }, '<2>'],
    [{}, '<1><2>'],
    [{ queueId: 1 }, '<3>'],
  ]
  const pulls = asked.map(([fields], index) => {
    const own = { ...WAITING, consumerGroup: `group${index}`, ...fields }
    return { ...requestOf(PULL_MESSAGE, pullFields('T', own)), opaque: 100 + index }
  })
  const { reads } = broker.store
  const read = reads.queue.bind(reads)
  let foundCount = 0
  const reading = vi.spyOn(reads, 'queue').mockImplementation((...values) => {
    const result = read(...values)
    if ('status' in result && result.status === 'FOUND') foundCount += 1
    return result
  })
  peer.send(...pulls, requestOf(GET_MAX_OFFSET, { topic: 'T', queueId: 0 }))
  await peer.receive(3)
  expect(reading).not.toHaveBeenCalled()
  peer.send(sendOf(0, 'a', '<1>'), sendOf(0, 'b', '<2>'), sendOf(1, 'a', '<3>'))
  const responses = await peer.receive(6 + pulls.length)
  const bodies = pulls.map(({ opaque }) => {
    const { body } = responses.find((response) => response.opaque === opaque)!
    return body.toString('latin1').match(/<\d>/g)?.join('')
  })
  expect(bodies).toEqual(asked.map(([, expected]) => expected))
  expect(foundCount).toBe(pulls.length - 1)
  await peer.close()
})
