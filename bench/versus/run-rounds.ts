import { setTimeout as sleep } from 'node:timers/promises'
import { describeError } from '../../engine/base/errors.ts'
import { OtherLoad } from '../../net/cli/bench/host/other-load.ts'
import { type Sample, sampleText } from './metrics.ts'
import type { VersusOptions } from './options.ts'
import type { RowOutcome } from './outcome.ts'
import type { Contender, Row } from './row.ts'
import { guardedPids } from './sides/paused-processes.ts'
import { NotInstalledError } from './sides/server.ts'

const ROUND_MS_MAX = 100_000

/** Measures one contender once. @param earlier its samples of the rounds before */
export type Measure = (contender: Contender, earlier: readonly Sample[]) => Promise<Sample>

/**
 * Measures the contenders alternately, A B A B, so that a slow phase of the machine affects all of
 * them. A contender that fails is not measured again in this row, and none is after its time limit.
 */
export async function runRounds(
  { id, title, level, size, inFlight, batch, contenders: names, roundMsMax = ROUND_MS_MAX }: Row,
  { rounds, holdMs, log }: Pick<VersusOptions, 'rounds' | 'holdMs' | 'log'>,
  measure: Measure,
  limitMs = (rounds + 2) * (roundMsMax + holdMs),
): Promise<RowOutcome> {
  const late = new Error(`the row was not done in ${limitMs / 1000} s`)
  let isLate = false
  const limit = sleep(limitMs, undefined, { ref: false }).then(() => void (isLate = true))
  const contenders = names.map((name) => ({ name, samples: [] as Sample[] }))
  for (let round = 0; round < rounds; round++) {
    for (const contender of contenders.filter(({ samples }) => samples.length === round)) {
      const { name, samples } = contender
      const what = `${id}, round ${round + 1} of ${rounds}, ${name}`
      try {
        if (isLate) throw late
        const others = new OtherLoad(guardedPids)
        // A measurement that hangs ends with its server, which is replaced after a failure.
        const sample = await Promise.race([measure(name, samples), limit])
        if (sample === undefined) throw late
        const { loopCpuUs, ...measured } = sample
        // Only Agena's main thread is its event loop.
        const own = name.startsWith('Agena') && { loopCpuUs }
        samples.push({ ...measured, ...own, otherCores: others.cores() })
        log(`${what}: ${sampleText(samples[round]!)}`)
      } catch (error) {
        const verdict = error instanceof NotInstalledError ? 'skipped' : 'failure'
        // Without its cause, which has folders of this machine.
        Object.assign(contender, { [verdict]: (error as Error).message })
        log(`${what}, ${verdict}: ${describeError(error)}`)
      }
    }
  }
  return { row: { id, title, level, size, inFlight, batch }, contenders }
}
