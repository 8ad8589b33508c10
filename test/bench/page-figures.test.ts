import { expect, test } from 'vitest'
import { rateText, timeText, twoDigits } from '../../bench/page-figures.ts'

test('figures have two significant digits, and the unit of the rounded value', () => {
  expect([0.0246, 9.24, 114.9, 2587].map(twoDigits)).toEqual(['0.025', '9.2', '110', '2,600'])
  expect([664, 6460, 995_400].map(rateText)).toEqual(['660/s', '6.5 k/s', '1 M/s'])
  expect([128.6, 1019, 2.5e9].map(timeText)).toEqual(['130 µs', '1 ms', '2,500 s'])
})
