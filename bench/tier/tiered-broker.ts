/** A broker with a tier, or its control without one. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { MIB } from '../../engine/base/units.ts'
import type { Manifest } from '../../engine/tier/manifest.ts'
import type { BenchReport } from '../../net/cli/load/bench-report.ts'
import { whileFalling } from '../../net/cli/load/catch-up.ts'
import type { S3Server } from '../../scripts/s3/s3-server.ts'
import { openObjects } from '../../workers/tier/objects/open-objects.ts'
import { SharedManifest } from '../../workers/tier/shared-manifest.ts'
import { runBench, UNTIMED } from '../versus/loads/bench-command.ts'
import { flagsOf } from '../versus/row.ts'
import { startAgena } from '../versus/sides/agena.ts'
import { brokerName, type Side } from '../versus/sides/side.ts'

/** Both are a sixteenth of their defaults, so the same share of the log is uploaded twice. */
export const SEGMENT_BYTES = 64 * MIB
const INTERVAL_MS = 625
const STALL_MS = 30_000

export interface TierRun {
  readonly server: S3Server
  readonly folder: string
  readonly roundCount: number
  readonly isQuick: boolean
  /** @param name `figure; control` */
  readonly note: (name: string, value: number, control: number) => void
}

type Flags = Parameters<typeof flagsOf>[0]

export interface Broker extends Side, AsyncDisposable {}

export async function startBroker(
  { folder }: Pick<TierRun, 'folder'>,
  settings: Flags = {},
): Promise<Broker> {
  const scratch = mkdtempSync(join(folder, 'broker-'))
  const place = { scratch, dataDirectory: join(scratch, 'store') }
  const side = await startAgena({ ...place, flush: 'async', segmentBytes: SEGMENT_BYTES }, settings)
  const dispose = () => side.kill().then(() => rmSync(scratch, { recursive: true }))
  return { ...side, [Symbol.asyncDispose]: dispose }
}

export function tierSettings(server: S3Server, endpoint: string = server.endpoint): Flags {
  const access = server.access('bench')
  return {
    tier: access.tier,
    objectStoreEndpoint: endpoint,
    objectStoreRegion: access.tierRegion,
    objectStoreAccessKey: access.tierAccessKey,
    objectStoreSecretKey: access.tierSecretKey,
    tierIntervalMs: INTERVAL_MS,
  }
}

/** Runs `agena bench`, without a warm-up. */
export function load(side: Side, command: string, flags: Flags): Promise<BenchReport> {
  const place = { broker: side.broker, data: side.dataDirectory }
  return runBench([command, ...flagsOf({ ...flags, ...place })], UNTIMED)
}

export function objectPath({ bucket }: S3Server, key: string): string {
  return `/${bucket}/bench/${brokerName}/${key}`
}

export async function manifestOf(server: S3Server): Promise<Manifest> {
  const objects = openObjects(server.access(`bench/${brokerName}`))
  return (await new SharedManifest(objects).load().finally(() => objects.close()))!
}

/** Start of the oldest local segment. */
export function localOffsetOf({ dataDirectory }: Side): number {
  return Number(readdirSync(join(dataDirectory, 'commitlog')).toSorted()[0])
}

export async function reach(offset: number, read: () => Promise<number> | number): Promise<void> {
  const restBytes = await whileFalling(async () => offset - (await read()), STALL_MS)
  if (restBytes > 0) throw new Error(`the tier stays ${restBytes} bytes behind`)
}
