// Runs a lane of the test runner, and then those failed files that flaky.json lists, once more and
// alone: node .ci/rerun.mjs SCRIPT REPORT
//
// flaky.json maps the path of a test's source to the cause for which it fails now and then. A file
// that passes alone does not fail the lane, but REPORT.flaky names it for the summary.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import process from 'node:process'

const [script, reportPath] = process.argv.slice(2)
const causes = JSON.parse(readFileSync('.ci/flaky.json', 'utf8'))
process.exitCode = main()

function main() {
  const { status, report } = run(reportPath, [])
  const failed = report?.testResults.filter((file) => file.status === 'failed') ?? []
  if (failed.length === 0) return status
  const flaky = []
  for (const [index, file] of failed.entries()) {
    const source = relative('dist', file.name).replace(/\.js$/, '.ts')
    if (!causes[source]) continue
    process.stdout.write(`\n== ${source} again, alone: ${causes[source]}\n`)
    const again = run(`${reportPath}.${index}`, [relative('.', file.name)])
    const result = again.report?.testResults.find((other) => other.name === file.name)
    if (again.status !== 0 || result === undefined) continue
    Object.assign(file, result)
    flaky.push(source)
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
