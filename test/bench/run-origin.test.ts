import { expect, test } from 'vitest'
import { originLines } from '../../bench/run-origin.ts'

const host = { agena: '0.5.0', cores: 2, processor: 'Xeon', node: '20.20.2' }
const origin = { date: '2027-01-02T03:04:05.000Z', host }
const LINE = 'Agena 0.5.0, measured on 2027-01-02 on 2 cores (Xeon) with Node 20.20.2.'

test('rows of one release, day and machine have one line', () => {
  const later = { ...origin, date: '2027-01-02T04:00:00.000Z' }
  expect(originLines({ sends: origin, pulls: later })).toBe(LINE)
})

test('rows of another release are named', () => {
  const older = { ...origin, host: { ...host, agena: '0.4.0' } }
  expect(originLines({ sends: origin, pulls: older, pops: older })).toBe(
    `${LINE}\n\`pulls\`, \`pops\`: ${LINE.replace('0.5.0', '0.4.0')}`,
  )
})
