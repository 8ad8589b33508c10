import { spawnSync } from 'node:child_process'
import { existsSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { EnsureError } from './ensure-error.mjs'
import { fileMark, readIfThere, readStamp, writeStamp } from './stamp.mjs'

const STAMP = 'installed'
/** npm's report has at most a few hundred KiB. */
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024

/**
 * Installs the packages of package-lock.json that node_modules lacks. When the lock files have
 * changed since the last time, it compares them first: after an `npm install` by hand, npm does not
 * run again.
 */
export function ensureInstalled(root) {
  const before = installMark(root)
  if (readStamp(root, STAMP) === before && hasDirectPackages(root)) return
  if (!isInstalled(root)) {
    if (isLinked(root)) {
      // npm would empty the folder behind the link, which other clones may use.
      throw new EnsureError(
        'node_modules is a link, and its packages differ from package-lock.json',
      )
    }
    install(root)
  }
  writeStamp(root, STAMP, installMark(root))
}

/** A text that changes with the wanted and with the installed packages. */
export function installMark(root) {
  const files = ['package.json', 'package-lock.json', 'node_modules/.package-lock.json']
  return files.map((file) => `${file} ${fileMark(join(root, file))}\n`).join('')
}

function isInstalled(root) {
  const wanted = readIfThere(join(root, 'package-lock.json'))
  const present = readIfThere(join(root, 'node_modules', '.package-lock.json'))
  if (present === undefined) return false
  if (wanted !== undefined && !holds(JSON.parse(present), JSON.parse(wanted))) return false
  return hasDirectPackages(root)
}

/** Whether all packages of the lock file are installed in its versions. More do no harm. */
function holds(present, wanted) {
  for (const [path, entry] of Object.entries(wanted.packages)) {
    if (path === '') continue
    const installed = present.packages[path]
    // Optional packages for other platforms are not installed.
    if (installed === undefined && !entry.optional && !entry.devOptional) return false
    if (installed !== undefined && installed.version !== entry.version) return false
  }
  return true
}

function isLinked(root) {
  const stats = lstatSync(join(root, 'node_modules'), { throwIfNoEntry: false })
  return stats?.isSymbolicLink() === true
}

/** Whether a folder exists for every package that package.json asks for by name. */
function hasDirectPackages(root) {
  const { dependencies, devDependencies } = JSON.parse(readIfThere(join(root, 'package.json')))
  const names = Object.keys({ ...dependencies, ...devDependencies })
  return names.every((name) => existsSync(join(root, 'node_modules', name)))
}

function install(root) {
  const verb = existsSync(join(root, 'package-lock.json')) ? 'ci' : 'install'
  process.stderr.write(`agena: installing packages (npm ${verb})\n`)
  // The compiler is a development package, so NODE_ENV=production must not leave those out.
  // Without a network, npm's default retries take a minute.
  const retries = ['--fetch-retry-mintimeout=1000', '--fetch-retry-maxtimeout=5000']
  const report = ['--json', '--loglevel=http']
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts']
  const flags = ['--include=dev', ...quiet, ...report, ...retries]
  const [command, ...prefix] = npmCommand()
  const child = spawnSync(command, [...prefix, verb, ...flags], {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: OUTPUT_BYTES_MAX,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  // Without a network, npm 10 may fail and still exit with 0.
  if (child.status === 0 && isInstalled(root)) return
  throw new EnsureError(`npm ${verb} failed: ${failureOf(child)}`)
}

/** The npm that runs this script, or the one in PATH. */
function npmCommand() {
  const path = process.env.npm_execpath
  if (path?.endsWith('npm-cli.js')) return [process.execPath, path]
  // On Windows, npm is a batch file, which only the shell runs.
  return process.platform === 'win32' ? ['cmd.exe', '/d', '/c', 'npm'] : ['npm']
}

/** The cause in one line: from npm's report, the last failed download, or npm's last line. */
function failureOf(child) {
  if (child.error) return child.error.message
  if (child.signal) return `ended by ${child.signal}`
  const lines = child.stderr.trim().split('\n')
  const download = lines.findLast((line) => / failed with /.test(line))
  return summaryOf(child.stdout) ?? download ?? (lines.at(-1) || `exit code ${child.status}`)
}

function summaryOf(report) {
  try {
    return firstLine(JSON.parse(report).error.summary)
  } catch {
    // npm failed before it wrote a report.
    return undefined
  }
}

function firstLine(text) {
  return text
    .split('\n')
    .map((line) => line.trim())
    .find((line) => line !== '')
}
