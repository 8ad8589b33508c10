/** Goal: a time is read as its writer meant it, or refused. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { comingTimeOf, timeOf } from '../../../net/cli/time-argument.ts'

const NOW_MS = Date.UTC(2026, 11, 18, 12, 30)
const zoneBefore = process.env['TZ']
beforeAll(() => {
  process.env['TZ'] = 'Asia/Shanghai' // eight hours ahead, all year
})
afterAll(() => {
  if (zoneBefore === undefined) delete process.env['TZ']
  else process.env['TZ'] = zoneBefore
})

test.each([
  ['-1h', '2026-12-18T11:30:00.000Z'],
  ['1h30m ago', '2026-12-18T11:00:00.000Z'],
  ['-0.5d', '2026-12-18T00:30:00.000Z'],
  ['2w', '2026-12-04T12:30:00.000Z'],
  ['20:15', '2026-12-18T12:15:00.000Z'],
  ['20:45:10', '2026-12-17T12:45:10.000Z'],
  ['2026-12-18', '2026-12-17T16:00:00.000Z'],
  ['2026/1/5', '2026-01-04T16:00:00.000Z'],
  ['2026-12-18 08:00', '2026-12-18T00:00:00.000Z'],
  ['2026-12-18T08:00:00Z', '2026-12-18T08:00:00.000Z'],
  ['2026-12-18T08:00:00.123456+02:00', '2026-12-18T06:00:00.123Z'],
  ['2026-12-18 08:00:00 UTC', '2026-12-18T08:00:00.000Z'],
  ['2026-12-18#08:00:00:250', '2026-12-18T00:00:00.250Z'],
  ['Fri Dec 18 08:00:00 UTC 2026', '2026-12-18T08:00:00.000Z'],
  ['Fri, 18 Dec 2026 08:00:00 GMT', '2026-12-18T08:00:00.000Z'],
  ['1795236128722', '2026-11-21T04:42:08.722Z'],
  ['1795236128', '2026-11-21T04:42:08.000Z'],
  ['0', '1970-01-01T00:00:00.000Z'],
])('%s', (text, time) => {
  expect(new Date(timeOf(text, NOW_MS)!).toISOString()).toBe(time)
})

test.each([
  ['20:15', '2026-12-19T12:15:00.000Z'],
  ['20:45:10', '2026-12-18T12:45:10.000Z'],
  ['2026-12-18', '2026-12-17T16:00:00.000Z'],
  ['1795236128722', '2026-11-21T04:42:08.722Z'],
  ['1h', undefined],
  ['-1h', undefined],
  ['25:00', undefined],
])('%s as the time of something to come', (text, time) => {
  const timeMs = comingTimeOf(text, NOW_MS)
  expect(timeMs && new Date(timeMs).toISOString()).toBe(time)
})

test('a local time follows a zone without a name', () => {
  process.env['TZ'] = 'CST-8'
  const timeMs = timeOf('2026-12-18 08:00', NOW_MS)
  process.env['TZ'] = 'Asia/Shanghai'
  expect(timeMs).toBe(Date.UTC(2026, 11, 18))
})

test.each([
  '',
  'soon',
  'Order 5',
  '01/02/2026',
  '1.2.2026',
  '2026-02-30',
  '2026-13-01',
  '25:00',
  '2026-00-10',
  '2026-01-31T12:00+25:00',
  '2026-01-31T12',
])('%j says no time', (text) => {
  expect(timeOf(text, NOW_MS)).toBeUndefined()
})
