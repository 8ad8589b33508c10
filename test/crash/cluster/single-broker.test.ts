/**
 * The model of the whole-cluster test, against one broker that is killed again and again, with
 * requests of all capabilities in flight. The README in this folder has the rules.
 */
import { expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { firstSeed, isGate } from '../../helpers/rotation.ts'
import { SeededRandom } from '../../helpers/seeded-random.ts'
import { batches } from './capabilities/batches.ts'
import { broadcastConsumers } from './capabilities/broadcast-consumers.ts'
import { commits } from './capabilities/commits.ts'
import { grpcConsumer } from './capabilities/grpc-consumer.ts'
import { kills } from './capabilities/kills.ts'
import { lookUps } from './capabilities/look-ups.ts'
import { retries } from './capabilities/retries.ts'
import { changingTopic, volatileTopic } from './capabilities/topic-churn.ts'
import { CAPABILITIES } from './capabilities.ts'
import { type Plan, runCluster, type Setup } from './cluster-run.ts'
import { coveringSchedule, uncovered } from './coverage.ts'
import { describeFindings } from './failure-report.ts'
import { generateSchedule, type Operations, parseSchedule, type Step } from './schedule.ts'
import { SingleBroker } from './servers/single-broker.ts'

const { AGENA_SEED, AGENA_SCHEDULE } = process.env

const FIRST_SEED = firstSeed()
const SEED_COUNT = isLong && AGENA_SEED === undefined ? 40 : 1
const KILLS_UNDER_LOAD = 8
const timeout = 1_200_000

const SINGLE_BROKER: Setup<SingleBroker> = {
  create: (folder, findings) => SingleBroker.create(folder, findings),
  capabilities: [
    kills,
    grpcConsumer,
    ...CAPABILITIES,
    broadcastConsumers,
    ...[batches, lookUps, changingTopic, volatileTopic, retries, commits],
  ],
}

function* scheduleOf(seed: number, operations: Operations, effective: readonly Step[]) {
  const random = new SeededRandom(seed)
  const { choices } = operations.get('killUnderLoad')!
  const kill = (): Step => {
    const chosen = Object.entries(choices).map(([name, values]) => [name, random.pick(values)])
    return { name: 'killUnderLoad', chosen: Object.fromEntries(chosen), overlaps: false }
  }
  yield* Array.from({ length: KILLS_UNDER_LOAD }, kill)
  // Before anything expires, which would excuse a loss.
  const quietKill = `${operations.get('killWhenQuiet')!.preparation}; killWhenQuiet`
  yield* parseSchedule(`${quietKill}; conclude; findRolled; verifyStore`, operations)
  if (!isGate()) yield* coveringSchedule(seed, operations, effective)
  yield* parseSchedule('expire', operations)
  yield kill()
  if (isLong) yield* generateSchedule(seed, operations)
}

async function run(plan: Plan) {
  const result = await runCluster(SINGLE_BROKER, plan, undefined)
  console.log(result.summary)
  if (result.findings.length > 0) expect.fail(describeFindings(result))
  return result
}

if (AGENA_SCHEDULE === undefined) {
  const seeds = Array.from({ length: SEED_COUNT }, (_, at) => FIRST_SEED + at)
  test.each(seeds)('kills break no rule, with AGENA_SEED=%i', { timeout }, async (seed) => {
    const { operations, effective } = await run((...all) => scheduleOf(seed, ...all))
    if (!isGate()) expect(uncovered(operations, effective)).toEqual([])
    const interrupting = effective.filter(({ name }) => name === 'killUnderLoad')
    expect(interrupting.length).toBeGreaterThan(KILLS_UNDER_LOAD / 2)
  })
} else {
  test('the given schedule breaks no rule', { timeout }, async () => {
    const { steps } = await run((operations) => parseSchedule(AGENA_SCHEDULE, operations))
    expect(steps).not.toEqual([])
  })
}
