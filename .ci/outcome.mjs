// Evaluates a suite that has run: node .ci/outcome.mjs STEM EXIT_CODE [CONDITION...]
//
// Reads STEM.json, the report of the test runner, or else the last `N passed, N failed` in
// STEM.log. Prints `PASSED FAILED SKIPPED FILE...`, with the files to repeat if they account for
// all failures. Writes the failed tests to STEM.failures, each with the start of its error. If they
// do not account for a bad end, it adds the part of the log that does.
//
// A skipped test counts as failed, unless .ci/skips lists it for this suite or for one of the
// conditions. The condition `any` allows all skips. Otherwise a suite must pass a test, except with
// the condition `repeated-files`.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import process from 'node:process'

const FAILURE_COUNT_MAX = 10
const ERROR_LINE_COUNT_MAX = 3
const LINE_LENGTH_MAX = 200
const LOG_LINE_COUNT_MAX = 40

const [stem, exitCode, ...conditions] = process.argv.slice(2)
const allowsAnySkip = conditions.includes('any')
const allowedSkips = readAllowedSkips()
const log = readFileSync(`${stem}.log`, 'utf8')
const { passed, failed, skipped, failures } = existsSync(`${stem}.json`) ? readReport() : readLog()

const maySkipAll = allowsAnySkip || conditions.includes('repeated-files')
const isBad = exitCode !== '0' || passed + (maySkipAll ? skipped : 0) === 0
// The report leaves out errors outside of tests, such as the death of a worker.
const unhandledAt = log.indexOf('Unhandled Errors')
const isAccountedFor = Number(exitCode) <= 1 && unhandledAt < 0 && failures.length > 0
const paths = isAccountedFor ? new Set(failures.map(({ path }) => path)) : []
const named = failures.slice(0, FAILURE_COUNT_MAX).map(describe).join('')
writeFileSync(`${stem}.failures`, isBad && !isAccountedFor ? named + describeLog() : named)
process.stdout.write(`${[passed, Math.max(failed, isBad ? 1 : 0), skipped, ...paths].join(' ')}\n`)

function readReport() {
  const files = JSON.parse(readFileSync(`${stem}.json`, 'utf8')).testResults
  const tests = files.flatMap((file) => file.assertionResults)
  const countOf = (status) => tests.filter((test) => test.status === status).length
  const found = files.filter(({ status }) => status === 'failed').flatMap(failuresOf)
  // A failed hook skips the tests of its file.
  const unlisted = files.filter(({ status }) => status !== 'failed').flatMap(unlistedSkipsOf)
  return {
    passed: countOf('passed'),
    failed: found.length + unlisted.length,
    skipped: tests.filter(isSkipped).length - unlisted.length,
    failures: [...found, ...unlisted],
  }
}

function readLog() {
  const last = [...log.matchAll(/(\d+) passed, (\d+) failed/g)].at(-1) ?? ['', '0', '0']
  return { passed: Number(last[1]), failed: Number(last[2]), skipped: 0, failures: [] }
}

function readAllowedSkips() {
  const lines = readFileSync(new URL('skips', import.meta.url), 'utf8').split('\n')
  return lines
    .map((line) => line.split(' '))
    .filter(([condition]) => [basename(stem), ...conditions].includes(condition))
    .map(([, file, ...words]) => ({ path: `dist/test/${file}.test.js`, part: words.join(' ') }))
}

function isSkipped({ status }) {
  return status !== 'passed' && status !== 'failed'
}

function unlistedSkipsOf(file) {
  const path = pathOf(file)
  const isAllowed = ({ fullName }) =>
    allowsAnySkip || allowedSkips.some((skip) => skip.path === path && fullName.includes(skip.part))
  const error = 'it was skipped, and .ci/skips does not list it'
  return file.assertionResults
    .filter((test) => isSkipped(test) && !isAllowed(test))
    .map(({ fullName }) => ({ path, title: `${path}: ${fullName}`, error }))
}

/** The portable suite runs in a copy of the build. */
function pathOf(file) {
  return file.name.replace(/^.*\/(?=dist\/test\/)/, '')
}

function failuresOf(file) {
  const path = pathOf(file)
  const tests = file.assertionResults.filter(({ status }) => status === 'failed')
  // A file that cannot be loaded has failed without a failed test.
  if (tests.length === 0) return [{ path, title: path, error: file.message ?? '' }]
  return tests.map(({ fullName, failureMessages }) => ({
    path,
    title: `${path}: ${fullName}`,
    error: failureMessages?.[0] ?? '',
  }))
}

function describe({ title, error }) {
  const lines = error.split('\n', ERROR_LINE_COUNT_MAX).map((line) => `    ${line.trim()}`)
  return shortened([`FAILED ${title}`, ...lines])
}

/** The errors outside of tests, or else the end of the log. */
function describeLog() {
  const lines = log.slice(Math.max(0, unhandledAt)).split('\n')
  const filled = lines.filter((line) => line.trim() !== '').map((line) => `    ${line}`)
  const start = unhandledAt < 0 ? -LOG_LINE_COUNT_MAX : 0
  return shortened([
    `FAILED ${basename(stem)}`,
    ...filled.slice(start).slice(0, LOG_LINE_COUNT_MAX),
  ])
}

function shortened(lines) {
  return lines.map((line) => `${line.slice(0, LINE_LENGTH_MAX)}\n`).join('')
}
