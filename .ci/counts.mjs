// Prints `PASSED FAILED SKIPPED` of one lane: node .ci/counts.mjs REPORT LOG
//
// REPORT is the JSON report of the test runner. Without one (the lane runs no tests, or the runner
// crashed), the counts are from the last `N passed, N failed` in LOG.

import { existsSync, readFileSync } from 'node:fs'
import process from 'node:process'

const [reportPath, logPath] = process.argv.slice(2)
const counts = existsSync(reportPath) ? countReport(reportPath) : countLog(logPath)
process.stdout.write(`${counts.join(' ')}\n`)

function countReport(path) {
  const report = JSON.parse(readFileSync(path, 'utf8'))
  // A file that cannot be loaded has failed without a failed test.
  const broken = report.testResults.filter(
    (file) => file.status === 'failed' && file.assertionResults.every(isNotFailed),
  )
  const tests = report.testResults.flatMap((file) => file.assertionResults)
  const countOf = (status) => tests.filter((test) => test.status === status).length
  const [passed, failed] = [countOf('passed'), countOf('failed')]
  return [passed, failed + broken.length, tests.length - passed - failed]
}

function isNotFailed(result) {
  return result.status !== 'failed'
}

function countLog(path) {
  const lines = [...readFileSync(path, 'utf8').matchAll(/(\d+) passed, (\d+) failed/g)]
  const [, passed, failed] = lines.at(-1) ?? ['', '0', '0']
  return [passed, failed, '0']
}
