/** Adds other releases of Agena to the contenders of rows. */
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { commandLineOf } from '../agena-program.ts'
import type { Release, Row, Work } from './row.ts'

/** The other kinds of rows start brokers of their own, or measure a client. */
const KINDS: ReadonlySet<Work['kind']> = new Set(['send', 'bench', 'backlog', 'grpc'])

/** @throws {TypeError} for a folder that is no built checkout, and for two of one version */
export function withReleases(rows: readonly Row[], folders: readonly string[]): readonly Row[] {
  if (folders.length === 0) return rows
  const builds = new Map(folders.map((folder) => [releaseIn(folder), resolve(folder)]))
  if (builds.size < folders.length) throw new TypeError('--releases: two have the same version')
  return rows.map((row) => {
    if (!KINDS.has(row.work.kind) || !row.contenders.includes('Agena')) return row
    return { ...row, builds, contenders: [...row.contenders, ...builds.keys()] }
  })
}

function releaseIn(folder: string): Release {
  if (!existsSync(commandLineOf(folder))) {
    throw new TypeError(`--releases ${folder}: it must be a built checkout`)
  }
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    version: `${number}.${string}`
  }
  return `Agena ${version}`
}
