import { expect, test } from 'vitest'
import { joinPasses } from '../../../../net/cli/bench/scenarios/passes.ts'
import { roundOf, usageOf } from './sample-results.ts'

test('a round weighs the costs of its passes by messages, and their usage by time', () => {
  const passOf = (elapsedMs: number, cost: number, cores: number) => {
    const diskReads = { bytesPerMessage: 1000 * cost, requestsPerMessage: cost }
    const usage = usageOf(cores, cores / 2, { otherCores: cores })
    return roundOf({ elapsedMs, messageCount: 500, cpuUs: cost, diskReads, usage })
  }
  const round = joinPasses([passOf(100, 2, 1), passOf(300, 4, 0.5)])
  expect(round).toMatchObject({
    elapsedMs: 400,
    messageCount: 1000,
    ratePerSecond: 2500,
    cpuUs: 3,
    loopCpuUs: undefined,
    diskReads: { bytesPerMessage: 3000, requestsPerMessage: 3 },
    usage: { broker: { cores: 0.625 }, generator: { cores: 0.3125 }, otherCores: 0.625 },
  })
  expect(round.seconds).toHaveLength(2)
})
