/**
 * To its clients, an elected group has to look like one broker that sometimes restarts. Real
 * servers run schedules of operations and faults, and are compared with a model of that broker.
 * The README in this folder has the rules and the environment variables.
 */
import { fileURLToPath } from 'node:url'
import { beforeAll, describe, expect, test } from 'vitest'
import { resolveJavaToolchain } from '../../../scripts/java/java-toolchain.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { rotation } from '../../helpers/rotation.ts'
import { NAMESPACES_MISSING } from '../trials/trial-network.ts'
import type { ClusterRequest, Schedules } from './cluster-main.ts'
import { JAVA_MISSING, JAVA_START_TIMEOUT_MS } from './java-client.ts'
import { GroupNetwork } from './servers/group-network.ts'

const { AGENA_SEED, AGENA_SEEDS, AGENA_SCHEDULE, AGENA_WITHOUT, AGENA_SHORTEN_MINUTES } =
  process.env

const PROGRAM = fileURLToPath(new URL('cluster-main.js', import.meta.url))
const FIRST_SEED = Number(AGENA_SEED ?? Date.now() % 2 ** 30)
const SEED_COUNT = Number(AGENA_SEEDS ?? (AGENA_SEED === undefined ? (isLong ? 200 : 0) : 1))
const COVERING_SEED = Number(process.env['AGENA_COVERING_SEED'] ?? (isLong ? FIRST_SEED : 1))
const SHORTEN_MS = Number(AGENA_SHORTEN_MINUTES ?? (SEED_COUNT > 0 ? 5 : 0)) * 60_000
/** Starting a cluster costs more than a seed, and later seeds meet the history of earlier ones. */
const SEEDS_PER_CLUSTER = 20
/** Each wait of a run has its own limit, so this only ends a program that hangs. */
const TIMEOUT_MS = (SEED_COUNT > 0 ? 100 : 25) * 60_000 + SHORTEN_MS

/** @param variables those that repeat this run */
function testCluster(title: string, variables: string, schedules: Schedules): void {
  const suffix = JAVA_MISSING === '' ? '' : `, without Java's consumer${JAVA_MISSING}`
  test(`${title}${suffix}`, { timeout: TIMEOUT_MS }, async ({ onTestFinished }) => {
    const network = NAMESPACES_MISSING === '' ? new GroupNetwork() : undefined
    onTestFinished(() => network?.[Symbol.dispose]())
    const request: ClusterRequest = {
      ...schedules,
      leftOut: AGENA_WITHOUT?.split(',') ?? [],
      shortenMs: SHORTEN_MS,
      hasJava: JAVA_MISSING === '',
      networkOwnerPid: network && process.pid,
    }
    const options = { module: PROGRAM, under: network?.under ?? [] }
    const program = new AgenaProcess([JSON.stringify(request)], options)
    onTestFinished(() => program[Symbol.asyncDispose]())
    const { exitCode, stdout, stderr } = await program.ended
    console.log(`${variables}: ${stdout}`)
    expect(exitCode, `${variables} fails:\n${stderr}`).toBe(0)
  })
}

describe.skipIf(ETCD_MISSING !== '')(`an elected group acts as one broker${ETCD_MISSING}`, () => {
  // Maven cannot fetch anything from inside the group's network.
  if (JAVA_MISSING === '')
    beforeAll(async () => void (await resolveJavaToolchain()), JAVA_START_TIMEOUT_MS)
  if (NAMESPACES_MISSING !== '') test.skip(`in network partitions${NAMESPACES_MISSING}`)

  if (AGENA_SCHEDULE !== undefined) {
    testCluster('in the given schedule', 'AGENA_SCHEDULE', { text: AGENA_SCHEDULE })
    return
  }
  if (AGENA_SEED === undefined) {
    const variables = `AGENA_COVERING_SEED=${COVERING_SEED} AGENA_ROTATION=${rotation()}`
    const schedules = { coveringSeed: COVERING_SEED, seeds: [rotation()] }
    testCluster('in every operation and fault, and in the seed of the commit', variables, schedules)
  }
  for (let done = 0; done < SEED_COUNT; done += SEEDS_PER_CLUSTER) {
    const [first, length] = [FIRST_SEED + done, Math.min(SEEDS_PER_CLUSTER, SEED_COUNT - done)]
    const seeds = Array.from({ length }, (_, at) => first + at)
    const variables = `AGENA_SEED=${first} AGENA_SEEDS=${length}`
    testCluster(`in seeds ${first} to ${seeds.at(-1)}`, variables, { seeds })
  }
})
