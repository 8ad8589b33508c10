/** Goal: an interrupted input can be continued with no message left out or sent twice. */
import { expect, test } from 'vitest'
import { SendTally } from '../../../net/cli/send-tally.ts'
import { ClientError } from '../../../net/client/index.ts'

const line = (number: number) => ({ number, name: `line ${number}` })

test('unsent messages are reported in input order, not in the order of failure', () => {
  const tally = new SendTally()
  for (const failed of [8, 2, 7, 10]) tally.fail(line(failed), new Error(String(failed)))
  for (const number of [1, 9, 3, 4, 5, 6]) tally.succeed(line(number))
  expect(tally.firstFailure?.place).toEqual(line(2))
  expect(tally.progress()).toBe(', all up to line 9 but 2, 7-8')
  expect(tally.sentCount).toBe(6)
})

test('where nothing was sent there is nothing to go on from', () => {
  const tally = new SendTally()
  expect(tally.progress()).toBe('')
  tally.fail(line(1), new Error('no'))
  expect(tally.progress()).toBe('')
})

test('failed messages that may be stored are named', () => {
  const tally = new SendTally()
  for (const number of [1, 2, 3]) {
    tally.fail(line(number), new ClientError('CLIENT_TIMEOUT', 'late', { mayBeStored: number < 3 }))
  }
  expect(tally.progress()).toBe('; perhaps stored all the same: 1-2')
})
