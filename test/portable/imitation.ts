/**
 * Makes Linux treat the product as Windows or macOS does, by their documentation and libuv's
 * source. Load it with `--import=imitation.js?win32` or `?darwin`. Calls of tests and of packages
 * stay as they are.
 *
 *   both      names ignore case, there is no /proc, and an exclusive open locks the file
 *   macOS     names also ignore Unicode's normal form
 *   Windows   no `|` in names; only what is open for writing can be flushed; a file that this
 *             process has open cannot be replaced, and keeps its name when it is deleted
 */
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type ListenOptions, Server } from 'node:net'
import { basename, dirname, join, resolve } from 'node:path'
import process from 'node:process'

type Call = (...values: never[]) => unknown

const SYSTEM = new URL(import.meta.url).search.slice(1)
const IS_WINDOWS = SYSTEM === 'win32'
const EXCLUSIVE_OPEN = IS_WINDOWS ? 0x1000_0000 : 0x20
const PIPE_PREFIX = '\\\\.\\pipe\\'
const real = { ...fs }
const realOpen = fs.promises.open
/** Windows opens a folder for writing, and Linux does not. */
const writableFolders = new Set<number>()

function isCalledByProduct(): boolean {
  const frames = new Error('only for its stack').stack?.split('\n').slice(1) ?? []
  const caller = frames.find((frame) => !/imitation\.[jt]s|\(<anonymous>\)/.test(frame)) ?? ''
  return /\/(engine|workers|net)\//.test(caller) && !/\/(test|node_modules)\//.test(caller)
}

function failure(code: string, path: unknown): Error {
  return Object.assign(new Error(`${code}: as on ${SYSTEM}, ${String(path)}`), { code, path })
}

function fold(name: string): string {
  return (IS_WINDOWS ? name : name.normalize('NFD')).toUpperCase()
}

/** The path with the names under which its parts exist. */
function spelled(given: fs.PathLike): fs.PathLike {
  if (typeof given !== 'string') return given
  const path = resolve(given)
  if (path.startsWith('/proc/') || (IS_WINDOWS && /[<>"|?*]/.test(path))) return '/dev/no/such/file'
  if (real.existsSync(path)) return given
  const folder = String(spelled(dirname(path)))
  const name = basename(path)
  return join(folder, namesIn(folder).find((one) => fold(one) === fold(name)) ?? name)
}

function namesIn(folder: string): string[] {
  try {
    return real.readdirSync(folder)
  } catch {
    // The call itself reports a missing folder.
    return []
  }
}

/** Whether this process has the file open, or one in the folder. */
function isOpen(path: fs.PathLike): boolean {
  const prefix = `${resolve(String(path))}/`
  return real.readdirSync('/proc/self/fd').some((fd) => {
    try {
      return `${real.readlinkSync(`/proc/self/fd/${fd}`)}/`.startsWith(prefix)
    } catch {
      // It was closed meanwhile.
      return false
    }
  })
}

function checkWritable(fd: number): void {
  if (!IS_WINDOWS || writableFolders.has(fd)) return
  const link = real.lstatSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false })
  if (link !== undefined && (link.mode & fs.constants.S_IWUSR) === 0) throw failure('EPERM', fd)
}

function isFolder(path: fs.PathLike): boolean {
  return real.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
}

function openSync(given: fs.PathLike, flags: fs.OpenMode, mode?: fs.Mode): number {
  const path = spelled(given)
  if (IS_WINDOWS && flags === 'r+' && isFolder(path)) {
    const fd = real.openSync(path, 'r')
    writableFolders.add(fd)
    return fd
  }
  const isExclusive = typeof flags === 'number' && (flags & EXCLUSIVE_OPEN) !== 0
  const fd = real.openSync(path, isExclusive ? flags & ~EXCLUSIVE_OPEN : flags, mode)
  writableFolders.delete(fd)
  if (!isExclusive) return fd
  if (spawnSync('flock', ['-n', '3'], { stdio: [null, null, null, fd] }).status === 0) return fd
  real.closeSync(fd)
  throw failure(IS_WINDOWS ? 'EBUSY' : 'EAGAIN', path)
}

async function open(path: string, flags?: string, mode?: fs.Mode): Promise<fs.promises.FileHandle> {
  const file = await realOpen(spelled(path), flags === 'r+' && isFolder(path) ? 'r' : flags, mode)
  const isReadOnly = IS_WINDOWS && (flags ?? 'r') === 'r'
  if (isReadOnly) file.sync = file.datasync = () => Promise.reject(failure('EPERM', path))
  return file
}

function renameSync(from: fs.PathLike, to: fs.PathLike): void {
  const [source, target] = [spelled(from), spelled(to)]
  if (IS_WINDOWS && (isOpen(target) || (isFolder(source) && isOpen(source)))) {
    throw failure('EPERM', to)
  }
  real.renameSync(source, target)
}

/** Windows would remove the name at the last close. That may be never, for all the engine knows. */
function unlinkSync(given: fs.PathLike): void {
  const path = spelled(given)
  if (!IS_WINDOWS || !isOpen(path)) real.unlinkSync(path)
}

function replace<Owner>(owner: Owner, name: keyof Owner, imitation: Call): void {
  const original = owner[name] as Call
  const either = (...values: never[]) => (isCalledByProduct() ? imitation : original)(...values)
  owner[name] = Object.assign(either, original) as Owner[keyof Owner]
}

const BY_PATH = [
  'existsSync',
  'mkdirSync',
  'readdirSync',
  'readFileSync',
  'rmdirSync',
  'statSync',
] as const
for (const name of BY_PATH) {
  const call = real[name] as (path: fs.PathLike, options: unknown) => unknown
  replace(fs, name, (path: fs.PathLike, options: unknown) => call(spelled(path), options))
}
for (const name of ['fsyncSync', 'fdatasyncSync'] as const) {
  replace(fs, name, (fd: number) => {
    checkWritable(fd)
    real[name](fd)
  })
}
replace(fs, 'openSync', openSync)
replace(fs, 'renameSync', renameSync)
replace(fs, 'unlinkSync', unlinkSync)
replace(fs.promises, 'open', open)
replace(fs.promises, 'rename', async (from: string, to: string) => renameSync(from, to))
syncBuiltinESMExports()

const listen = Reflect.get(Server.prototype, 'listen') as (...values: unknown[]) => Server
Server.prototype.listen = function (this: Server, ...[first, ...rest]: unknown[]): Server {
  const options = first as ListenOptions | undefined
  if (options?.path?.startsWith(PIPE_PREFIX) !== true) return listen.call(this, first, ...rest)
  return listen.call(this, { ...options, path: options.path.replace(PIPE_PREFIX, '\0') })
}

Object.defineProperty(process, 'platform', { get: () => (isCalledByProduct() ? SYSTEM : 'linux') })
