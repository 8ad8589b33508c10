import { expect, test } from 'vitest'
import { differencesOf } from '../../../../net/cli/bench/comparison.ts'
import { type Chart, formatValue } from '../../../../net/cli/bench/page/chart.ts'
import { chartSvg } from '../../../../net/cli/bench/report/chart-svg.ts'
import { percentileChart } from '../../../../net/cli/bench/report/charts.ts'
import { comparisonReport } from '../../../../net/cli/bench/report/comparison-report.ts'
import { htmlPage } from '../../../../net/cli/bench/report/html-page.ts'
import { reportText } from '../../../../net/cli/bench/report/report.ts'
import { runReport } from '../../../../net/cli/bench/report/run-report.ts'
import { latencyOf, resultsOf, roundOf } from './sample-results.ts'

test.each([
  ['rate', 999_700, '1 M'],
  ['rate', 12_345, '12.3 k'],
  ['us', 0, '0 µs'],
  ['us', 50_000, '50 ms'],
  ['bytes', 1010, '1010 B'],
  ['bytes', 3 * 2 ** 29, '1.5 GiB'],
  ['nines', 3, '99.9 %'],
] as const)('a %s of %d is %s', (unit, value, text) => {
  expect(formatValue(unit, value)).toBe(text)
})

test('texts of the results do not become markup', () => {
  const text = "<b>订单's</b> & co"
  const page = htmlPage(runReport({ ...resultsOf([{}], { title: text }), label: text }))
  expect(page).toContain('&lt;b&gt;订单&#39;s&lt;/b&gt; &amp; co')
  expect(page).not.toContain('<b>')
  expect(page).not.toContain("订单's")
})

test('a run that failed in its first search claims no highest rate and no full delivery', () => {
  const steps = [{ ...roundOf({}), offeredPerSecond: 2000, latency: latencyOf(900) }]
  const results = {
    ...resultsOf([{}]),
    sweep: { p99LimitUs: 50_000, conditions: '', ratesPerSecond: [], steps },
    failure: { code: 'LOAD_STALLED', message: 'no response', during: 'sweep at 4 k msg/s' },
  }
  const text = reportText(runReport(results), 200)
  expect(text).toMatch(/^Incomplete benchmark of Agena/)
  expect(text).toContain('ended early in "sweep at 4 k msg/s": no response (LOAD_STALLED)')
  expect(text).toContain('the first 1,000 acknowledged messages arrived; the rest is unconfirmed')
  expect(text).not.toMatch(/highest rate|rate sweep/)
  expect(differencesOf(results, results, ['throughput'])).toMatchObject([{ scenario: 'send' }])
})

test('a rate that no broker reaches gives the rates of sends and of deliveries', () => {
  const round = { offeredPerSecond: 1e7, ratePerSecond: 40_000, sentPerSecond: 250_000 }
  const results = resultsOf([round], { id: 'workload', title: 'load', kind: 'paced' })
  const text = reportText(runReport(results), 200)
  expect(text).toContain('sent, load: 250 k msg/s\nreceived, load: 40 k msg/s\n')
  expect(differencesOf(results, results, ['throughput'])).toMatchObject([
    { scenario: 'workload', a: { median: 40_000 } },
    { scenario: 'workload-sent', b: { median: 250_000 } },
  ])
})

test('the summary of a comparison has the warnings of both runs', () => {
  const a = { ...resultsOf([{}]), warnings: ['The host was noisy.'] }
  const b = { ...a, warnings: ['The rounds differ.'] }
  const text = reportText(comparisonReport(a, b, differencesOf(a, b, ['p99'])), 200)
  expect(text).toContain('Warning: Run A: The host was noisy.\nWarning: Run B: The rounds differ.')
})

test('the summary has the remedy of each bottleneck', () => {
  const text = reportText(runReport(resultsOf([{}], { kind: 'serial' })), 200)
  expect(text).toContain('send: Latency: each send waits for a round trip. Keep several sends')
})

test('any number of curves have their own colours, and a place in the legend', () => {
  const [scenario] = resultsOf([{}]).scenarios
  const scenarios = Array.from({ length: 20 }, () => scenario!)
  const svg = chartSvg(percentileChart('all', scenarios))
  const colors = [...svg.matchAll(/\.c\d+ \{ color: (.*?);/g)].map(([, color]) => color)
  expect(new Set(colors).size).toBe(2 * scenarios.length)
  expect(new Set(svg.match(/<g class="c\d+"/g)).size).toBe(scenarios.length)
  expect(svg).toContain('viewBox="0 -36 760 396"')
})

test('an SVG has the points at their places on linear and logarithmic axes, with gaps', () => {
  const chart: Chart = {
    title: 'a < b',
    x: { label: 'x', unit: 'rate' },
    y: { label: 'y', unit: 'us', isLogarithmic: true },
    series: [
      {
        label: 's',
        color: 0,
        points: [
          [0, 10],
          [50, 100],
          [75, null],
          [100, 1000],
        ],
      },
    ],
  }
  const svg = chartSvg(chart)
  expect(svg).toContain('d="M64 312L396 180M728 48"')
  expect(svg).toContain('<title>a &lt; b</title>')
})
