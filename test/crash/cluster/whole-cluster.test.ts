/**
 * To its clients, an elected group has to look like one broker that sometimes restarts. Real
 * servers run a seeded schedule of operations and faults, and are compared with a model of that
 * broker. The README in this folder has the rules and the environment variables.
 */
import { describe, expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { ELECTED_GROUP } from './capabilities.ts'
import { runCluster } from './cluster-run.ts'
import { describeFindings, describeShortest } from './failure-report.ts'
import { JAVA_MISSING, useJava } from './java-client.ts'
import { generateSchedule, type Operations, parseSchedule, type Step } from './schedule.ts'

const { AGENA_SEED, AGENA_SEEDS, AGENA_SCHEDULE, AGENA_WITHOUT, AGENA_SHORTEN_MINUTES } =
  process.env

const FIRST_SEED = Number(AGENA_SEED ?? (isLong ? Date.now() % 2 ** 30 : 1))
const SEED_COUNT = Number(AGENA_SEEDS ?? (AGENA_SEED === undefined ? (isLong ? 200 : 3) : 1))
const SHORTEN_MS = Number(AGENA_SHORTEN_MINUTES ?? (AGENA_SEED === undefined ? 1 : 5)) * 60_000
/** Starting a cluster costs more than a seed, and later seeds meet the history of earlier ones. */
const SEEDS_PER_CLUSTER = 20
const SEED_TIMEOUT_MS = 300_000
const LEFT_OUT = AGENA_WITHOUT?.split(',') ?? []

/** Whether a step has none of the names and `parameter=value` pairs that are left out. */
function isWanted({ name, chosen }: Step): boolean {
  const words = [name, ...Object.entries(chosen).map((pair) => pair.join('='))]
  return !words.some((word) => LEFT_OUT.includes(word))
}

/** Each seed ends with the liveness checks. The run itself adds those of the last one. */
function scheduleOf(seeds: readonly number[], operations: Operations): Step[] {
  const conclusion = parseSchedule('conclude', operations)
  return seeds.flatMap((seed, at) => {
    return [...(at === 0 ? [] : conclusion), ...generateSchedule(seed, operations).filter(isWanted)]
  })
}

describe.skipIf(ETCD_MISSING !== '')(`an elected group acts as one broker${ETCD_MISSING}`, () => {
  const java = useJava()

  async function expectNoFinding(name: string, plan: (operations: Operations) => Step[]) {
    const result = await runCluster(ELECTED_GROUP, plan, java())
    console.log(`${name}: ${result.summary}`)
    if (result.findings.length === 0) return
    const found = `${name} fails:\n${describeFindings(result)}`
    console.log(found)
    const rerun = (steps: readonly Step[]) => runCluster(ELECTED_GROUP, () => steps, java())
    expect.fail(`${found}\n${await describeShortest(result, rerun, SHORTEN_MS)}`)
  }

  const timeout = (SEEDS_PER_CLUSTER + 1) * SEED_TIMEOUT_MS + SHORTEN_MS
  const suffix = JAVA_MISSING === '' ? '' : `, without Java's consumer${JAVA_MISSING}`
  if (AGENA_SCHEDULE !== undefined) {
    test(`the given schedule${suffix}`, { timeout }, async () => {
      await expectNoFinding('AGENA_SCHEDULE', (all) => parseSchedule(AGENA_SCHEDULE, all))
    })
    return
  }
  for (let done = 0; done < SEED_COUNT; done += SEEDS_PER_CLUSTER) {
    const [first, length] = [FIRST_SEED + done, Math.min(SEEDS_PER_CLUSTER, SEED_COUNT - done)]
    const seeds = Array.from({ length }, (_, at) => first + at)
    test(`seeds ${first} to ${seeds.at(-1)}${suffix}`, { timeout }, async () => {
      const name = `AGENA_SEED=${first} AGENA_SEEDS=${length}`
      await expectNoFinding(name, (all) => scheduleOf(seeds, all))
    })
  }
})
