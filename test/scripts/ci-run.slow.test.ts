/**
 * Tests how `.ci/run` selects suites and sums their results. PATH has only the tools that the
 * script may use, and a fake npm that prints and reports what a test tells it to.
 */
import { spawnSync } from 'node:child_process'
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'

const TOOLS = ['bash', 'cat', 'chmod', 'dirname', 'mkdir', 'mktemp', 'nice', 'rm', 'tee', 'timeout']

/** Behaviour of the fake npm for a lane. */
interface Act {
  readonly report?: object
  readonly print?: string
  readonly exitCode?: number
}

const AS_NEWCOMER = '#!/bin/sh\nPLACE=@newcomer "$@"'

/**
 * The fake npm looks up the act of the script and writes its report to `--outputFile.json`. For a
 * newcomer the acts are called `SCRIPT@newcomer`, and for a single file `SCRIPT FILE`.
 */
const NPM = `
const { writeFileSync } = require('node:fs')
const words = process.argv.slice(2)
const script = words.find((word) => !word.startsWith('-') && !['run', 'suite'].includes(word))
const file = words.filter((word) => word.endsWith('.test.js') && !word.startsWith('-'))
const usual = words.filter((word) => word === '--usual')
const acts = JSON.parse(process.env.ACTS)
const actAt = (place) => acts[[script + place, ...file, ...usual].join(' ')]
const act = actAt(process.env.PLACE ?? '') ?? actAt('') ?? { print: '1 passed, 0 failed' }
const place = words.find((word) => word.startsWith('--outputFile.json='))?.split('=')[1]
if (act.report) writeFileSync(place, JSON.stringify(act.report))
if (act.print) console.log(act.print)
process.exitCode = act.exitCode ?? 0
`

let folder = ''

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'agena-ci-'))
  await writeFile(join(folder, 'npm'), `#!/usr/bin/env node\n${NPM}`, { mode: 0o755 })
  await cp(join(packageRoot, '.ci'), join(folder, '.ci'), { recursive: true })
  await writeFile(join(folder, '.ci/as-newcomer'), AS_NEWCOMER)
  await writeFile(join(folder, '.ci/gate'), '# a comment\ncrash kills\n')
  await writeFile(join(folder, '.ci/skips'), 'tests 0 a claim\ntests 1 another\nnewcomer 0\n')
  await symlink(process.execPath, join(folder, 'node'))
  for (const tool of [...TOOLS, 'mvn', 'c++', 'python3', 'helm', 'minio', 'ip'])
    await symlink(findTool(tool), join(folder, tool))
})

afterEach(async () => {
  await rm(folder, { recursive: true, force: true })
})

/** The path of a tool. For a missing one any program will do, since the script only looks it up. */
function findTool(name: string): string {
  const { stdout } = spawnSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' })
  return stdout.trim() || process.execPath
}

function runLanes(acts: Readonly<Record<string, Act>>, ...words: string[]) {
  const env = { PATH: folder, TMPDIR: folder, ACTS: JSON.stringify(acts) }
  const { status, stdout, stderr } = spawnSync(join(folder, '.ci/run'), words, {
    env,
    encoding: 'utf8',
  })
  const lines = stdout.trimEnd().split('\n')
  return { code: status, stdout, stderr, lines: lines.slice(lines.indexOf('== summary') + 1) }
}

type Counts = readonly [passed: number, failed: number, skipped: number]

/** A report of the test runner with one file for each of `files`, named by its index. */
function report(...files: readonly Counts[]): object {
  const testResults = files.map((counts, index) => ({
    name: join(folder, `dist/test/${index}.test.js`),
    status: counts[1] > 0 ? 'failed' : 'passed',
    assertionResults: ['passed', 'failed', 'skipped'].flatMap((status, at) => {
      return Array.from({ length: counts[at]! }, () => ({
        status,
        fullName: 'a claim',
        failureMessages: status === 'failed' ? ['it does not hold'] : [],
      }))
    }),
  }))
  return { testResults }
}

test('sums the reports of test lanes and the last printed counts of the others', () => {
  const { code, lines } = runLanes({
    test: { report: report([10, 0, 2]) },
    check: { print: '3 passed, 9 failed\ncheck: 7 passed, 0 failed' },
    'test:interop': { report: report([5, 0, 0]) },
  })
  expect(lines).toContainEqual(expect.stringMatching(/^tests: 10 passed, 0 failed, 2 skipped, /))
  expect(lines).toContainEqual(expect.stringMatching(/^check: 7 passed, 0 failed, 0 skipped, /))
  expect(lines.at(-1)).toMatch(/^\d+ passed, 0 failed, 2 skipped$/)
  expect(code).toBe(0)
})

test('fails when a test has failed, and names it in the summary', () => {
  const { code, lines } = runLanes({ test: { report: report([10, 2, 0]), exitCode: 1 } }, 'tests')
  expect(lines.slice(0, 2)).toEqual(['FAILED dist/test/0.test.js: a claim', '    it does not hold'])
  expect(lines.at(-1)).toMatch(/^\d+ passed, 2 failed, 0 skipped$/)
  expect(code).toBe(1)
})

test('shows an error outside of tests in the summary', () => {
  const print = 'passed\n⎯ Unhandled Errors ⎯\n\nError: read ECONNRESET'
  const { lines } = runLanes({ test: { report: report([9, 0, 0]), print, exitCode: 1 } }, 'tests')
  expect(lines.slice(0, 3).join('|')).toMatch(
    /^FAILED tests\|.*Errors.*\| +Error: read ECONNRESET$/,
  )
})

function suitesOf({ lines }: { lines: string[] }): string[] {
  return lines.flatMap((line) => /^\S+(?=: )/.exec(line) ?? []).toSorted()
}

test('runs the suites of a level, or those that are named', () => {
  const all = 'check crash hosts interop mmap-io newcomer pack portable reference slow tests'
  expect(suitesOf(runLanes({}, '--full'))).toEqual(all.split(' '))
  expect(suitesOf(runLanes({}))).toEqual('check crash interop pack slow tests'.split(' '))
  expect(suitesOf(runLanes({}, 'slow', 'pack'))).toEqual(['pack', 'slow'])
})

test('runs only the files of the gate without --full, also when it repeats a suite', () => {
  const acts = {
    'test:crash': { report: report([9, 0, 0]) },
    'test:crash dist/test/kills.test.js': { report: report([2, 0, 0]), exitCode: 124 },
  }
  expect(runLanes(acts, 'crash').lines.at(-1)).toBe('2 passed, 1 failed, 0 skipped')
  expect(runLanes(acts, '--failed').lines.at(-1)).toBe('2 passed, 1 failed, 0 skipped')
  expect(runLanes(acts, '--full', 'crash').lines.at(-1)).toBe('9 passed, 0 failed, 0 skipped')
})

test('stops after failed static checks', () => {
  const run = runLanes({ check: { print: '7 passed, 1 failed', exitCode: 1 } }, '--full')
  expect([run.code, suitesOf(run)]).toEqual([1, ['check']])
  expect(run.lines.at(-1)).toBe('7 passed, 1 failed, 0 skipped')
})

test('fails for a skip that is not listed with its suite, file and name', () => {
  const act = { report: report([1, 0, 1], [1, 0, 1], [1, 0, 1]) }
  const acts = { test: act, 'test:slow': act }
  const { code, lines } = runLanes(acts, 'tests')
  expect([code, lines[0]]).toEqual([1, 'FAILED dist/test/1.test.js: a claim'])
  expect(lines.at(-1)).toBe('3 passed, 2 failed, 1 skipped')
  expect(runLanes(acts, 'slow').lines.at(-1)).toBe('3 passed, 3 failed, 0 skipped')
  expect(runLanes(acts, 'slow', '--allow-skips').lines.at(-1)).toBe('3 passed, 0 failed, 3 skipped')
})

test.runIf(process.getuid?.() === 0)('names the packages before it installs them', async () => {
  const script = 'scripts/system-packages.mjs'
  await cp(join(packageRoot, script), join(folder, script))
  await writeFile(join(folder, 'apt-get'), '#!/bin/sh\necho "$@" >installed', { mode: 0o755 })
  expect(runLanes({}, 'check', 'newcomer').stdout).toMatch(/^.* installs with apt-get: iproute2\n/)
  expect(await readFile(join(folder, 'installed'), 'utf8')).toMatch(/^install .* iproute2\n$/)
})

test.each(['test', '--fail', 'check pack', ''])('rejects the word "%s"', (name) => {
  const { code, lines, stderr } = runLanes({}, 'slow', name)
  expect(stderr).toContain(`unknown ${name.startsWith('-') ? 'option' : 'suite'}: ${name}`)
  expect([code, lines]).toEqual([2, ['']])
})

test('repeats only the failed files and suites, until they pass', () => {
  expect(runLanes({}, '--failed').code).toBe(2)
  const acts = {
    'test:slow': { report: report([3, 0, 0], [4, 2, 0]), exitCode: 1 },
    'test:slow dist/test/1.test.js': { report: report([6, 0, 0]) },
    'pack --usual': { exitCode: 1 },
    pack: { exitCode: 1 },
  }
  runLanes(acts, 'tests', 'slow', 'pack')
  expect(runLanes(acts, '--failed').lines.at(-1)).toBe('6 passed, 1 failed, 0 skipped')
  expect(suitesOf(runLanes({}, '--failed'))).toEqual(['pack'])
  expect(runLanes({}, '--failed')).toMatchObject({
    code: 0,
    lines: [expect.stringContaining('took'), '0 passed, 0 failed, 0 skipped'],
  })
})

test('a repeated file may skip all its tests, if they are listed', () => {
  const repeat = (suite: string, script: string) => {
    runLanes({ [script]: { report: report([0, 1, 0], [3, 0, 0]), exitCode: 1 } }, suite)
    const acts = { [`${script} dist/test/0.test.js`]: { report: report([0, 0, 1]) } }
    return runLanes(acts, '--failed').lines.at(-1)
  }
  expect(repeat('tests', 'test')).toBe('0 passed, 0 failed, 1 skipped')
  expect(repeat('slow', 'test:slow')).toBe('0 passed, 1 failed, 0 skipped')
})

test.each<[string, Act, string[]]>([
  ['without --failed', {}, ['slow']],
  ['after a timeout', { exitCode: 124 }, ['--failed']],
  ['after an error outside of tests', { print: 'Unhandled Errors' }, ['--failed']],
])('repeats a whole suite %s', (_, act, words) => {
  runLanes({ 'test:slow': { report: report([4, 1, 0]), exitCode: 1, ...act } }, 'slow')
  const { lines } = runLanes({ 'test:slow': { report: report([9, 0, 0]) } }, ...words)
  expect(lines.at(-1)).toBe('9 passed, 0 failed, 0 skipped')
})

test('runs the unit tests as a newcomer, or says why not', async () => {
  const acts = { 'test@newcomer': { report: report([7, 0, 2]) } }
  expect(runLanes(acts, 'newcomer').lines.at(-1)).toBe('7 passed, 0 failed, 2 skipped')
  await writeFile(join(folder, '.ci/as-newcomer'), 'exit 1')
  expect(runLanes(acts, 'newcomer').lines[0]).toMatch(/^newcomer: CANNOT RUN, .*namespaces/)
})

test('the image and .nvmrc have the version of Node that the package requires', async () => {
  const read = (path: string) => readFile(join(packageRoot, path), 'utf8')
  const image = /^FROM node:(\d+)/m.exec(await read('deploy/Dockerfile'))![1]
  const required = JSON.parse(await read('package.json')).engines.node.replace('>=', '')
  expect([image, (await read('.nvmrc')).trim()]).toEqual([required, required])
})

test('says why the reference deployment cannot run', () => {
  const { code, lines } = runLanes({ reference: { print: 'no etcd', exitCode: 1 } }, 'reference')
  expect([code, lines[0]]).toEqual([1, 'reference: CANNOT RUN, no etcd'])
})

test('counts a test file that cannot be loaded as a failure', () => {
  const broken = { name: 'broken.test.js', status: 'failed', assertionResults: [] }
  const whole = {
    name: 'whole.test.js',
    status: 'passed',
    assertionResults: [{ status: 'passed' }],
  }
  const acts = { test: { report: { testResults: [broken, whole] }, exitCode: 1 } }
  expect(runLanes(acts, 'tests').lines).toContainEqual(
    expect.stringMatching(/^tests: 1 passed, 1 failed/),
  )
})

test.each<[string, Act]>([
  ['that crashes', { exitCode: 139 }],
  ['that fails after all its tests passed', { report: report([9, 0, 0]), exitCode: 1 }],
  ['that runs nothing', { report: report([0, 0, 0]) }],
  ['that skips everything', { report: report([0, 0, 2]) }],
])('counts a lane %s as one failure', (_, act) => {
  const { code, lines } = runLanes({ test: act }, 'tests')
  expect(lines.at(-1)).toMatch(/^\d+ passed, 1 failed, \d skipped$/)
  expect(code).toBe(1)
})

test.each([
  ['mvn', /^interop: SKIPPED, no mvn on the path/],
  ['c++', /^mmap-io: SKIPPED, no C\+\+ compiler/],
  ['helm', /^helm: SKIPPED, no helm on the path/],
  ['minio', /^minio: SKIPPED, no minio on the path/],
])('names the lane that cannot run without %s', async (tool, line) => {
  await rm(join(folder, tool))
  expect(runLanes({}, '--full').code).toBe(1)
  const { code, lines } = runLanes({}, '--full', '--allow-skips')
  expect(lines).toContainEqual(expect.stringMatching(line))
  expect(lines.at(-1)).toMatch(/^\d+ passed, 0 failed, 1 skipped$/)
  expect(code).toBe(0)
})
