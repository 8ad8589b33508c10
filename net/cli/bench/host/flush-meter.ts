import { performance } from '../../../../engine/base/real-timers.ts'
import { SECOND_MS, US_PER_MS } from '../../../../engine/base/units.ts'
import { DiskAccount } from '../../load/disk-account.ts'
import type { Broker } from '../../load/load-target.ts'
import { sumOf } from '../statistics.ts'

/** The mean flush of a commit log. */
export interface FlushFigures {
  readonly durationUs: number
  /** From its end to the start of the next one. */
  readonly pauseUs: number
  readonly messageCount: number
  /** All write requests of the disk count; undefined if the disk is not known. */
  readonly disk: { readonly device: string; readonly writeCount: number } | undefined
}

export interface FlushSources {
  readonly brokers: readonly Broker[]
  /** On the brokers' disk; undefined if that is not known. */
  readonly directory: string | undefined
}

/** Starts to measure. The result ends that, and has no figures for brokers of RocketMQ. */
export async function meterFlushes({
  brokers,
  directory,
}: FlushSources): Promise<(messageCount: number) => Promise<FlushFigures | undefined>> {
  const start = await totalsOf(brokers)
  const account = directory === undefined ? undefined : new DiskAccount(directory)
  const startMs = performance.now()
  return async (messageCount) => {
    const elapsedUs = (performance.now() - startMs) * US_PER_MS
    const [device, figures] = [account?.device, account?.figures()]
    const end = await totalsOf(brokers)
    const count = end.count - start.count
    if (!(count > 0)) return undefined
    const durationUs = ((end.seconds - start.seconds) * SECOND_MS * US_PER_MS) / count
    return {
      durationUs,
      pauseUs: Math.max(0, (elapsedUs * brokers.length) / count - durationUs),
      messageCount: messageCount / count,
      disk: figures && { device: device!, writeCount: figures.writeCount / count },
    }
  }
}

async function totalsOf(brokers: readonly Broker[]): Promise<{ count: number; seconds: number }> {
  const tables = await Promise.all(brokers.map(({ control }) => control.runtime()))
  const total = (key: string): number => sumOf(tables.map((table) => Number(table.get(key))))
  return { count: total('commitLogFlushCount'), seconds: total('commitLogFlushSeconds') }
}
