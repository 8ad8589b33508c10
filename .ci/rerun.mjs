// Runs a lane of the test runner, and its failed files once more, alone:
// node .ci/rerun.mjs SCRIPT REPORT
//
// For lanes in which many real servers share two cores. A file that passes alone is flaky: it does
// not fail the lane, but its failure stays in the log, and REPORT.flaky names it for the summary.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import process from 'node:process'

/** More failed files than this are not a matter of load. */
const FILES_MAX = 3

const [script, reportPath] = process.argv.slice(2)
process.exitCode = main()

function main() {
  const { status, report } = run(reportPath, [])
  const failed = report?.testResults.filter((file) => file.status === 'failed') ?? []
  if (failed.length === 0 || failed.length > FILES_MAX) return status
  const flaky = []
  for (const [index, file] of failed.entries()) {
    const name = relative('.', file.name)
    process.stdout.write(`\n== ${name} again, alone\n`)
    const again = run(`${reportPath}.${index}`, [name])
    const result = again.report?.testResults.find((other) => other.name === file.name)
    if (again.status !== 0 || result === undefined) continue
    Object.assign(file, result)
    flaky.push(name)
  }
  writeFileSync(reportPath, JSON.stringify(report))
  writeFileSync(`${reportPath}.flaky`, flaky.join(', '))
  return flaky.length === failed.length ? 0 : status
}

function run(path, files) {
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${path}`]
  const words = ['run', '--silent', script, '--', ...reporters, ...files]
  const { status } = spawnSync('npm', words, { stdio: 'inherit' })
  const report = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined
  return { status: status ?? 1, report }
}
