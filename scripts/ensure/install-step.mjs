import {
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { EnsureError } from './ensure-error.mjs'
import { programStep } from './progress.mjs'
import { readIfThere } from './stamp.mjs'

/** The development packages that build the product. */
const PRODUCT_TOOL = /^(typescript|rolldown.*|rocketmq-client-nodejs|@types\/.*)$/

/** Installs the packages of package-lock.json that `scope` needs, unless node_modules has them. */
export async function ensureInstalled(root, scope) {
  if (isInstalled(root, scope)) return
  const modules = lstatSync(join(root, 'node_modules'), { throwIfNoEntry: false })
  if (modules?.isSymbolicLink()) {
    // npm would empty the folder behind the link, which other clones may use.
    throw new EnsureError('node_modules is a link, and its packages differ from package-lock.json')
  }
  if (!existsSync(join(root, 'package-lock.json'))) await install(root, 'install', scope)
  else if (modules === undefined && scope === 'product') await installForProduct(root)
  // `npm ci` would first delete the packages, which a running broker may still have to load.
  else if (isInstalled(root, 'product')) await install(root, 'install --no-save', scope)
  else await install(root, 'ci', scope)
}

/** package.json with only the packages that `scope` needs. */
function manifestOf(root, scope) {
  const manifest = readJson(root, 'package.json')
  if (scope === 'all') return manifest
  const all = Object.entries(manifest.devDependencies ?? {})
  const tools = all.filter(([name]) => PRODUCT_TOOL.test(name))
  return { ...manifest, scripts: {}, devDependencies: Object.fromEntries(tools) }
}

/** Whether the packages are installed in the versions of the lock file. More do no harm. */
function isInstalled(root, scope) {
  const present = readJson(root, 'node_modules/.package-lock.json')
  if (present === undefined) return false
  for (const [path, entry] of Object.entries(readJson(root, 'package-lock.json')?.packages ?? {})) {
    if (path === '') continue
    const installed = present.packages[path]
    // Optional packages for other platforms are not installed.
    const mayLack = entry.optional || entry.devOptional || (entry.dev && scope === 'product')
    if (installed === undefined ? !mayLack : installed.version !== entry.version) return false
  }
  const { dependencies, devDependencies } = manifestOf(root, scope)
  const names = Object.keys({ ...dependencies, ...devDependencies })
  return names.every((name) => existsSync(join(root, 'node_modules', name)))
}

function readJson(root, path) {
  const text = readIfThere(join(root, path))
  return text === undefined ? undefined : JSON.parse(text)
}

/** npm cannot select development packages, so it gets a shorter manifest in another folder. */
async function installForProduct(root) {
  const folder = join(root, '.cache', 'install')
  mkdirSync(folder, { recursive: true })
  try {
    writeFileSync(join(folder, 'package.json'), JSON.stringify(manifestOf(root, 'product')))
    for (const name of ['package-lock.json', '.npmrc']) {
      if (existsSync(join(root, name))) copyFileSync(join(root, name), join(folder, name))
    }
    await install(folder, 'ci', 'product')
    renameSync(join(folder, 'node_modules'), join(root, 'node_modules'))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function install(folder, verb, scope) {
  // The compiler is a development package, so NODE_ENV=production must not leave those out.
  // Without a network, npm's default retries take a minute.
  const retries = ['--fetch-retry-mintimeout=1000', '--fetch-retry-maxtimeout=5000']
  const report = ['--json', '--loglevel=http']
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts']
  const flags = ['--include=dev', ...quiet, ...report, ...retries]
  const command = [...npmCommand(), ...verb.split(' '), ...flags]
  const child = await programStep(`installing packages (npm ${verb})`, command, folder)
  // Without a network, npm 10 may fail and still exit with 0.
  if (child.status === 0 && isInstalled(folder, scope)) return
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
