// Adds to package-lock.json the platform packages that npm left out: `npm run format`.
//
// npm leaves out an optional package for another platform when the registry does not answer for it.
// `npm ci` then works on this machine and fails on every other one ("Missing: … from lock file").
// The missing entry follows from the package that depends on it, which has the exact version, and
// from the name, which has the platform.
//
//   node scripts/complete-lock.mjs           completes the file
//   node scripts/complete-lock.mjs --check   only lists missing packages, with exit code 1

import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'

const OPERATING_SYSTEMS = ['android', 'darwin', 'freebsd', 'linux', 'openharmony', 'win32']
const PROCESSORS = ['arm', 'arm64', 'ia32', 'ppc64', 'riscv64', 's390x', 'x64']

const path = join(dirname(dirname(fileURLToPath(import.meta.url))), 'package-lock.json')
const lock = JSON.parse(readFileSync(path, 'utf8'))
const missing = missingPackages(lock.packages)

if (process.argv[2] === '--check') {
  for (const [place, entry] of missing) process.stdout.write(`missing: ${place} ${entry.version}\n`)
  if (missing.length > 0) process.stdout.write('run: npm run format\n')
  process.exitCode = missing.length > 0 ? 1 : 0
} else if (missing.length > 0) {
  const entries = [...Object.entries(lock.packages), ...missing]
  entries.sort(([left], [right]) => left.localeCompare(right, 'en'))
  lock.packages = Object.fromEntries(entries)
  writeFileSync(path, `${JSON.stringify(lock, null, 2)}\n`)
  process.stdout.write(`package-lock.json: ${missing.length} packages added\n`)
}

/** Entries for the optional dependencies that the lock file lacks. */
function missingPackages(packages) {
  const found = []
  for (const [place, owner] of Object.entries(packages)) {
    for (const [name, version] of Object.entries(owner.optionalDependencies ?? {})) {
      const shared = `node_modules/${name}`
      if (shared in packages || `${place}/${shared}` in packages) continue
      found.push([shared, entryOf(name, version, owner)])
    }
  }
  return found
}

/** An entry as npm writes it, except for the checksum, which only the registry has. */
function entryOf(name, version, owner) {
  const words = name.split(/[/-]/)
  const system = OPERATING_SYSTEMS.find((candidate) => words.includes(candidate))
  const processor = PROCESSORS.find((candidate) => words.includes(candidate))
  if (system === undefined || processor === undefined || !/^\d/.test(version)) {
    throw new Error(`unknown platform or version: ${name} ${version}`)
  }
  const library = words.some((word) => word.startsWith('musl')) ? 'musl' : 'glibc'
  return {
    version,
    cpu: [processor],
    ...(owner.dev ? { dev: true } : {}),
    ...(system === 'linux' ? { libc: [library] } : {}),
    optional: true,
    os: [system],
  }
}
