import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { KIB, MIB } from '../../engine/base/units.ts'
import { diskReadBytes, dropStore } from '../cold-pull/page-cache.ts'
import { runLoads, sendMessages, UNTIMED } from './loads/bench-command.ts'
import type { Sample } from './measures/metrics.ts'
import type { VersusOptions } from './options.ts'
import type { RowOutcome } from './outcome.ts'
import type { Row, Work } from './row.ts'
import { roundsOf, runRounds } from './run-rounds.ts'
import type { Side, SideName } from './sides/side.ts'
import { startSide, warmUp } from './sides/start-side.ts'

type ColdWork = Extract<Work, { kind: 'cold' }>

/** A broker reads the last three segments when it starts. Small ones leave most on the disk. */
const SHAPE = { flush: 'async', segmentBytes: 64 * MIB } as const
/** Fills more than three segments after the measured messages. */
const FILLER = ['--topic', 'Filler', '--size', '64KiB', '--count', String(5 * KIB)]

/**
 * Measures reads of topics that are only on the disk, another one in each round. Pages that a
 * process has mapped cannot be dropped from the page cache, so the brokers restart after filling.
 */
export async function runColdRow(
  row: Row,
  work: ColdWork,
  options: VersusOptions,
): Promise<RowOutcome> {
  const directory = join(options.directory, 'cold')
  const sides = new Map<SideName, Side>()
  try {
    return await runRounds(row, options, async (contender, round) => {
      const name = contender as SideName
      const topicCount = roundsOf(row, options)
      const place = { directory, topicCount }
      const side = sides.get(name) ?? (await prepare(name, place, work, options))
      sides.set(name, side)
      return readCold(side, round, work)
    })
  } finally {
    for (const side of sides.values()) await side.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Fills the topics of all rounds, restarts the broker and pauses it. */
async function prepare(
  name: SideName,
  { directory, topicCount }: { readonly directory: string; readonly topicCount: number },
  work: ColdWork,
  options: VersusOptions,
): Promise<Side> {
  const filled = await startSide(name, directory, SHAPE, options)
  try {
    for (let round = 0; round < topicCount; round++) {
      const size = ['--size', work.bodyBytes, '--count', work.messageCount].map(String)
      await sendMessages(filled, ['--topic', topicOf(round), ...size])
    }
    await sendMessages(filled, FILLER)
  } finally {
    await filled.stop()
  }
  dropStore(filled.dataDirectory)
  const side = await startSide(name, directory, SHAPE, options)
  await warmUp(side, options)
  side.pause()
  return side
}

async function readCold(side: Side, round: number, { messageCount }: ColdWork): Promise<Sample> {
  dropStore(side.dataDirectory)
  const words = ['--topic', topicOf(round), '--count', String(messageCount)]
  side.resume()
  try {
    const before = diskReadBytes(side.brokerPid)
    const sample = await runLoads([{ benchmark: 'consume', words }], side, UNTIMED)
    return { ...sample, diskReadBytes: diskReadBytes(side.brokerPid) - before }
  } finally {
    side.pause()
  }
}

function topicOf(round: number): string {
  return `Cold-${round}`
}
