/**
 * Goal: Prometheus accepts the metrics and the rules, and each alert fires for its fault alone.
 * Method: promtool, with a scrape of a running broker and with made-up series.
 */

import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ALERTS, alertRules } from '../../../net/metrics/alerts.ts'
import { grafanaBoard } from '../../../net/metrics/grafana-board.ts'
import { HEALTH_CODES } from '../../../net/protocol/health-codes.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { ALERT_CASES, type AlertCase } from './alert-cases.ts'
import { healthScenes, rollingRestart } from './health-scenes.ts'

const PROMTOOL = findProgram('promtool')
const MISSING = PROMTOOL === undefined ? ' (skipped: no promtool here)' : ''

/** The part of a Grafana board with the expressions. */
interface Board {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[]
}

/** One test of promtool. Its files are YAML, which JSON is, too. */
function ruleTest({ name, series, at, unit = 'm', summary, labels }: AlertCase) {
  const alert = ALERTS.find((candidate) => candidate.name === name)!
  const expected = {
    exp_labels: { ...labels, severity: alert.severity },
    exp_annotations: { summary, description: alert.action },
  }
  return {
    name,
    interval: `1${unit}`,
    input_series: Object.entries(series).map(([key, values]) => ({ series: key, values })),
    alert_rule_test: [
      {
        eval_time: `${at}${unit}`,
        alertname: name,
        exp_alerts: summary === undefined ? [] : [expected],
      },
    ],
  }
}

/** What promtool reports about these tests of the shipped rules; empty if they pass. */
function failuresIn(tests: readonly object[], interval: string): string {
  using folder = temporaryFolder('rules')
  const file = { rule_files: ['agena.yml'], evaluation_interval: interval, tests }
  writeFileSync(join(folder.path, 'agena.yml'), alertRules())
  writeFileSync(join(folder.path, 'tests.json'), JSON.stringify(file))
  const options = { cwd: folder.path, encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync(PROMTOOL!, ['test', 'rules', 'tests.json'], options)
  return status === 0 ? stderr : `${status}: ${stdout}${stderr}`
}

test.skipIf(MISSING !== '')(`each alert fires for its fault, and only then${MISSING}`, () => {
  const ofHealth = Object.values(HEALTH_CODES).map(({ alert }) => alert)
  expect(new Set([...ALERT_CASES.map(({ name }) => name), ...ofHealth])).toEqual(
    new Set(ALERTS.map(({ name }) => name)),
  )
  for (const step of ['m', 'h']) {
    const tests = ALERT_CASES.filter(({ unit = 'm' }) => unit === step).map(ruleTest)
    expect(failuresIn(tests, `1${step}`)).toBe('')
  }
})

test.skipIf(MISSING !== '')(`each health code fires one alert, until it ends${MISSING}`, () => {
  expect(failuresIn(healthScenes(), '1m')).toBe('')
})

test.skipIf(MISSING !== '')(`a rolling restart fires no alert${MISSING}`, () => {
  expect(failuresIn([rollingRestart()], '15s')).toBe('')
})

test.skipIf(MISSING !== '')(`Prometheus understands the board's expressions${MISSING}`, () => {
  using folder = temporaryFolder('board')
  const { panels } = JSON.parse(grafanaBoard()) as Board
  const rules = panels
    .flatMap(({ targets }) => targets)
    .map(({ expr }, place) => {
      const filled = expr.replaceAll('$__rate_interval', '5m').replaceAll(/\$\w+/g, '.*')
      return { record: `panel:${place}`, expr: filled }
    })
  const path = join(folder.path, 'board.json')
  writeFileSync(path, JSON.stringify({ groups: [{ name: 'board', rules }] }))
  const options = { encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(PROMTOOL!, ['check', 'rules', path], options)
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
})

test.skipIf(MISSING !== '')(`Prometheus reads the metrics${MISSING}`, async () => {
  await using running = await RunningStandalone.start()
  const place = { host: '127.0.0.1', port: 0, routeSets: [] }
  const port = await running.server.broker.serveWeb(place)
  let text = ''
  await expect
    .poll(async () => {
      const answer = await fetch(`http://127.0.0.1:${port}/metrics`)
      text = await answer.text()
      return text
    })
    .toContain('agena_disk_free_bytes')
  const { stdout, stderr } = spawnSync(PROMTOOL!, ['check', 'metrics'], {
    input: text,
    encoding: 'utf8',
  })
  // RocketMQ's names break some of its rules for names.
  const complaints = (stdout + stderr).split('\n').filter((line) => !line.startsWith('rocketmq_'))
  expect(complaints.join('')).toBe('')
})
