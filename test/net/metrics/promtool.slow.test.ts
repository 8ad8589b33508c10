/**
 * Goal: Prometheus accepts the metrics and the rules, and each alert fires for its fault alone.
 * Method: promtool, with a scrape of a running broker and with made-up series.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ALERTS, alertRules } from '../../../net/metrics/alerts.ts'
import { grafanaBoard } from '../../../net/metrics/grafana-board.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { ALERT_CASES, type AlertCase } from './alert-cases.ts'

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

test.skipIf(MISSING !== '')(`each alert fires for its fault, and only then${MISSING}`, () => {
  using folder = temporaryFolder('rules')
  expect(new Set(ALERT_CASES.map(({ name }) => name))).toEqual(
    new Set(ALERTS.map(({ name }) => name)),
  )
  writeFileSync(join(folder.path, 'agena.yml'), alertRules())
  for (const step of ['m', 'h']) {
    const tests = ALERT_CASES.filter(({ unit = 'm' }) => unit === step).map(ruleTest)
    const file = { rule_files: ['agena.yml'], evaluation_interval: `1${step}`, tests }
    writeFileSync(join(folder.path, `${step}.json`), JSON.stringify(file))
  }
  const options = { cwd: folder.path, encoding: 'utf8' } as const
  const checked = execFileSync(PROMTOOL!, ['check', 'rules', 'agena.yml'], options)
  expect(checked).toContain(`${ALERTS.length} rules`)
  const { status, stdout, stderr } = spawnSync(
    PROMTOOL!,
    ['test', 'rules', 'm.json', 'h.json'],
    options,
  )
  expect(stderr).toBe('')
  expect({ status, stdout }).toMatchObject({ status: 0 })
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
