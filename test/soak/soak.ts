import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { KilledBroker } from '../crash/kills/killed-broker.ts'
import { Issuer } from '../helpers/certificates.ts'
import type { SeededRandom } from '../helpers/seeded-random.ts'
import { ChurningClients } from './churning-clients.ts'
import { DELAY_SETTING, MixedTraffic } from './mixed-traffic.ts'
import { outerFigures, type ProcessFigures, type Trend, trendsOf } from './process-figures.ts'
import { type InnerFigures, innerFigures } from './process-probe.ts'
import {
  AgeingSegments,
  KeyQueries,
  NewsBroadcast,
  RETENTION_SETTINGS,
  VisitedTopics,
} from './side-loads.ts'
import type { SoakLoad, SoakPlace } from './soak-load.ts'

export type Counts = Readonly<Record<string, number>>

export interface SoakOptions {
  readonly durationMs: number
  /** Ends the load before its duration. @default never */
  readonly isEnough?: (counts: Counts) => boolean
  readonly sampleEveryMs: number
  /** See {@link SoakPlace}. @default 250 */
  readonly sendsPerSecond?: number | undefined
  readonly random: SeededRandom
  readonly folder: string
  readonly onSample?: (sample: BothFigures) => void
}

/** Figures of both processes at a moment. */
export interface BothFigures {
  /** Time since the start of the load. */
  readonly atMs: number
  readonly broker: ProcessFigures
  readonly clients: ProcessFigures
}

export interface SoakReport {
  readonly broker: readonly Trend[]
  readonly clients: readonly Trend[]
  readonly counts: Counts
  readonly problems: readonly string[]
}

const PROBE = new URL('./process-probe.js', import.meta.url)
const LARGE_HOST = new URL('../../bench/large-host.js', import.meta.url)
const SETTINGS = [
  DELAY_SETTING,
  ...RETENTION_SETTINGS,
  'mappedFileSizeCommitLog=4194304',
  'mappedFileSizeConsumeQueue=20000',
  'maxHashSlotNum=5000',
  'maxIndexNum=20000',
]
const SENDS_PER_SECOND = 250
const DRAIN_MS_MAX = 60_000
const POLL_MS = 10
const PROBE_MS_MAX = 30_000

/**
 * Runs a broker with a mixed load, as on a large host. Reports missing messages, and figures of the
 * broker and of this process, which has the clients.
 */
export async function runSoak(options: SoakOptions): Promise<SoakReport> {
  const { folder, random, sendsPerSecond = SENDS_PER_SECOND } = options
  const probePath = join(folder, 'probe.jsonl')
  const data = join(folder, 'data')
  const env = {
    NODE_OPTIONS: `--import=${LARGE_HOST.href} --import=${PROBE.href}`,
    AGENA_PROBE: probePath,
  }
  await using issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('broker', { alternative: 'IP:127.0.0.1' })
  const tls = [`tls.server.certPath=${certPath}`, `tls.server.keyPath=${keyPath}`]
  const broker = await KilledBroker.start(data, [...SETTINGS, ...tls], { env })
  try {
    const place: SoakPlace = { broker, random, folder, sendsPerSecond }
    const mixed = new MixedTraffic(place)
    const visited = new VisitedTopics(place)
    const churn = new ChurningClients(place, readFileSync(issuer.caPath))
    const queries = new KeyQueries(place, mixed)
    const segments = join(data, 'commitlog')
    const loads: SoakLoad[] = [
      mixed,
      new NewsBroadcast(place),
      visited,
      churn,
      queries,
      new AgeingSegments(segments),
    ]
    const ledgers = loads.flatMap(({ ledger }) => ledger ?? [])
    for (const load of loads) await load.start()
    const check = () => {
      for (const load of loads) load.check()
    }
    const counts = (): Counts => ({
      ...Object.fromEntries(ledgers.map(({ name, settledCount }) => [name, settledCount])),
      repeats: ledgers.reduce((sum, { repeatCount }) => sum + repeatCount, 0),
      members: mixed.joinedCount,
      clients: churn.joinedCount,
      topics: visited.topicCount,
      queries: queries.foundCount,
    })
    const isOver = () => options.isEnough?.(counts()) === true
    const samples = await sampleAll(broker.pid, probePath, { ...options, check, isOver })
    for (const load of loads) await load.stop()
    const endMs = performance.now() + DRAIN_MS_MAX
    const openCount = () => ledgers.reduce((sum, ledger) => sum + ledger.openCount, 0)
    while (openCount() > 0 && performance.now() < endMs) await sleep(POLL_MS)
    for (const load of loads) await load.close()
    const { exitCode, stderr } = await broker.stop()
    const lost = ledgers.flatMap(({ missing }) => missing.map((text) => `missing: ${text}`))
    const ended = exitCode === 0 ? [] : [`the broker ended with ${exitCode}: ${stderr}`]
    const [firstSegment = '0'] = readdirSync(segments).toSorted()
    return {
      broker: trendsOf(samples.map(({ atMs, broker: figures }) => ({ atMs, figures }))),
      clients: trendsOf(samples.map(({ atMs, clients: figures }) => ({ atMs, figures }))),
      counts: {
        ...counts(),
        expiredBytes: Number(firstSegment),
        samples: samples.length,
      },
      problems: [...ended, ...lost, ...ledgers.flatMap(({ problems }) => problems.slice(0, 5))],
    }
  } finally {
    broker.end()
  }
}

interface LoadState {
  readonly check: () => void
  readonly isOver: () => boolean
}

async function sampleAll(
  pid: number,
  probePath: string,
  { check, isOver, durationMs, sampleEveryMs, onSample }: SoakOptions & LoadState,
): Promise<readonly BothFigures[]> {
  const samples: BothFigures[] = []
  const startedMs = performance.now()
  for (let atMs = 0; atMs < durationMs && !isOver(); atMs = performance.now() - startedMs) {
    const broker = { ...(await probed(pid, probePath, samples.length)), ...outerFigures(pid) }
    const clients = { ...innerFigures(), ...outerFigures(process.pid) }
    const sample = { atMs, broker, clients }
    samples.push(sample)
    onSample?.(sample)
    await sleep(sampleEveryMs)
    check()
  }
  return samples
}

/** Reads figures from the broker's probe. @param line index of the next line in its file */
async function probed(pid: number, path: string, line: number): Promise<InnerFigures> {
  process.kill(pid, 'SIGUSR2')
  const endMs = performance.now() + PROBE_MS_MAX
  while (performance.now() < endMs) {
    const lines = existsSync(path) ? readFileSync(path, 'latin1').split('\n').slice(0, -1) : []
    const text = lines[line]
    if (text !== undefined) return JSON.parse(text) as InnerFigures
    await sleep(POLL_MS)
  }
  throw new Error('the broker wrote no figures')
}
