import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { systemErrorCode } from '../../../../engine/base/errors.ts'
import { segmentName } from '../../../../engine/format/segment-name.ts'
import { brokerWords } from '../../../../scripts/replicas/replica-group.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import type { SmallDisk } from '../../../helpers/small-disk.ts'
import { Abort, type Findings } from '../model/findings.ts'
import { ServerProcess } from './server-process.ts'
import { SEGMENT_BYTES } from './settings.ts'

const LONG_AGO = new Date('2020-01-01')

export interface MemberOptions {
  readonly name: string
  readonly host: string
  readonly port: number
  /** @default a free one at each start, which {@link Member.grpcAddress} does not know */
  readonly grpcPort?: number
  readonly folder: string
  readonly settings: Readonly<Record<string, string | number | boolean>>
  readonly findings: Findings
  /** A program that starts it, with its arguments. @default none */
  readonly under?: readonly string[] | undefined
  /** A disk for the store, until {@link Member.unmount}. @default the store is in `folder` */
  readonly disk?: SmallDisk | undefined
}

/** A broker of the group, and what an operator can do to its files. */
export class Member extends ServerProcess {
  readonly address: string
  readonly grpcAddress: string
  readonly store: string
  readonly disk: SmallDisk | undefined
  /** The place of the store in the folder of the run. */
  readonly #kept: string
  readonly #findings: Findings

  constructor({
    name,
    host,
    port,
    grpcPort = 0,
    folder,
    settings,
    findings,
    under,
    disk,
  }: MemberOptions) {
    const store = join(disk?.path ?? folder, name)
    const pairs = Object.entries({ ...settings, grpcServerPort: grpcPort })
    const words = brokerWords(
      { name, host, port, directory: store },
      pairs.map((pair) => pair.join('=')),
    )
    super(name, words, join(folder, `${name}.log`), findings, under)
    this.address = `${host}:${port}`
    this.grpcAddress = `${host}:${grpcPort}`
    this.store = store
    this.disk = disk
    this.#kept = join(folder, name)
    this.#findings = findings
  }

  /** Keeps the store for the report of a failure. */
  async unmount(): Promise<void> {
    using disk = this.disk
    if (disk !== undefined && existsSync(this.store)) await replaceFolder(this.store, this.#kept)
  }

  wipe(): void {
    rmSync(this.store, { recursive: true })
  }

  /** Loses the disk of the commit log, and repairs the store as the manual says. */
  async loseLog(): Promise<void> {
    rmSync(this.#log, { recursive: true })
    const words = ['store', 'repair', this.store, '--new-log']
    const { exitCode, stderr } = await runAgena(words, { module: this.command })
    if (exitCode === 0) return
    this.#findings.add('store-repair', `the repair of ${this.name} failed: ${stderr}`)
    throw new Abort()
  }

  /** Takes a snapshot of the store, as a file system would. */
  async backUp(): Promise<void> {
    this.signal('SIGSTOP')
    await replaceFolder(this.store, `${this.#kept}-backup`)
    this.signal('SIGCONT')
  }

  restore(): Promise<void> {
    return replaceFolder(`${this.#kept}-backup`, this.store)
  }

  /** Makes the segments below an offset old enough for retention. @returns their number */
  ageSegments(belowOffset: number): number {
    if (!existsSync(this.#log)) return 0
    const names = readdirSync(this.#log).filter((name) => Number(name) < belowOffset)
    for (const name of names) {
      try {
        utimesSync(join(this.#log, name), LONG_AGO, LONG_AGO)
      } catch (error) {
        if (systemErrorCode(error) !== 'ENOENT') throw error
      }
    }
    return names.length
  }

  /** Reads the file, so the broker may be frozen. A record begins with its length. */
  hasRecordAt(offset: number): boolean {
    const position = offset % SEGMENT_BYTES
    const path = join(this.#log, segmentName(offset - position))
    return existsSync(path) && readFileSync(path).readInt32BE(position) !== 0
  }

  get #log(): string {
    return join(this.store, 'commitlog')
  }
}

/** Node's own `cp` would fill the holes of sparse files. */
async function replaceFolder(source: string, target: string): Promise<void> {
  rmSync(target, { recursive: true, force: true })
  await promisify(execFile)('cp', ['--archive', '--sparse=always', source, target])
}
