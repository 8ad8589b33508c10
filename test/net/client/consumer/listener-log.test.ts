/**
 * Goal: a listener that fails or returns no result is logged at once, with the id of the message,
 * which is delivered again and does not count as consumed.
 * Method: a fake broker, and the console or a logger that collects lines.
 */
import { expect, test, vi } from 'vitest'
import type { Logger, MessageListener } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { GROUP, PushPlace } from './push-place.ts'

const place = new PushPlace()

function notes(): { readonly lines: string[]; readonly logger: Logger } {
  const lines: string[] = []
  const note = (line: string): void => void lines.push(line)
  return { lines, logger: { info: () => undefined, warn: note, error: note } }
}

function takeBack(): void {
  place.peer.on(RequestCode.CONSUMER_SEND_MSG_BACK, (request) => createResponse(request, 0))
}

const ID = '7F00000100002A9F0000000000000000'
const fails = async (): Promise<never> => Promise.reject(new TypeError('no price'))
const forgets = async (): Promise<never> => undefined as never

test.each<[string, MessageListener, number, RegExp]>([
  [
    'throws',
    fails,
    2,
    /the listener failed: no price \(at .*listener-log.*\); it is delivered again later$/,
  ],
  [
    'throws at the last attempt',
    fails,
    16,
    /attempt 17: the listener failed: no price .*; now a dead letter$/,
  ],
  [
    'returns nothing',
    forgets,
    0,
    /the listener returned undefined instead of 'success' or 'later'; it is delivered again later$/,
  ],
  [
    'commits although its mode is not orderly',
    async () => 'commit',
    0,
    /returned the text "commit" instead of 'success' or 'later'/,
  ],
  [
    'puts off at last',
    async () => 'later',
    16,
    /attempt 17: the listener returned .later.; now a dead letter$/,
  ],
])('a listener that %s', async (_, onMessage, reconsumeTimes, expected) => {
  takeBack()
  const { lines, logger } = notes()
  place.broker.append('T', 0, { body: 'x', reconsumeTimes })
  await place.start({ onMessage, logger })
  await expect.poll(() => lines).toEqual([expect.stringMatching(expected)])
  expect(lines[0]).toContain(`message ${ID} of T, group ${GROUP}, attempt ${reconsumeTimes + 1}: `)
})

test("a listener that returns 'later' is not logged", async () => {
  takeBack()
  const { lines, logger } = notes()
  place.append('x')
  await place.start({ onMessage: async () => 'later', logger, persistIntervalMs: 10 })
  await expect.poll(place.committed).toBe(1)
  expect(lines).toEqual([])
})

test('without a logger the console gets one line for many messages', async () => {
  takeBack()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  const lines = warn.mock.calls
  place.append('a', 'b', 'c')
  const onMessage = async (): Promise<never> => Promise.reject(new Error('two\n  lines'))
  await place.start({ onMessage, persistIntervalMs: 10 })
  await expect.poll(place.committed).toBe(3)
  expect(lines.map(([line]) => line as string)).toEqual([
    expect.stringMatching(/^agena: message .* the listener failed: two \| lines .*$/),
  ])
  warn.mockRestore()
})

test('in order, a message without a result is delivered again and not committed', async () => {
  const { lines, logger } = notes()
  place.append('a', 'b')
  const seen: string[] = []
  await place.start({
    consumeMode: 'orderly',
    suspendMs: 10,
    persistIntervalMs: 10,
    logger,
    onMessage: async ([message]) => {
      seen.push(`${message!.body.toString()}${message!.reconsumeTimes}`)
      return message!.reconsumeTimes < 3 ? (undefined as never) : 'success'
    },
  })
  await expect.poll(place.committed).toBe(2)
  expect(seen).toEqual(['a0', 'a1', 'a2', 'a3', 'b0', 'b1', 'b2', 'b3'])
  expect(lines).toHaveLength(1)
  expect(lines[0]).toContain("instead of 'success', 'later', 'commit' or 'rollback'")
})

test('a missing topic is logged once', async () => {
  using clock = new TestClock()
  const { lines, logger } = notes()
  const subscriptions = { T: '*', Oders: '*' }
  await using _ = await place.start({ subscriptions, logger, requestTimeoutMs: 600_000 })
  const isLookUp = ({ extFields }: RemotingCommand) => extFields.get('topic') === 'Oders'
  const lookUps = () => place.cluster.nameServer.requests.filter(isLookUp).length
  for (let round = 0; round < 4; round++) {
    const count = lookUps()
    await clock.skip(5_000)
    await expect.poll(lookUps).toBeGreaterThan(count)
  }
  expect(lines).toEqual([
    'no running broker has the topic Oders: group tests waits until it exists',
  ])
})
