/**
 * To its clients, an elected group has to look like one broker that sometimes restarts. Real
 * servers run schedules of operations and faults, and are compared with a model of that broker.
 * The README in this folder has the rules and the environment variables.
 */
import { fileURLToPath } from 'node:url'
import { beforeAll, describe, expect, test } from 'vitest'
import { resolveJavaToolchain } from '../../../scripts/java/java-toolchain.ts'
import { S3_MISSING } from '../../../scripts/s3/s3-server.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { firstSeed, rotation } from '../../helpers/rotation.ts'
import { NAMESPACES_MISSING } from '../trials/trial-network.ts'
import type { ClusterRequest, Schedules } from './cluster-main.ts'
import { JAVA_MISSING, JAVA_START_TIMEOUT_MS } from './java-client.ts'
import { GroupNetwork } from './servers/group-network.ts'

const { AGENA_SEED, AGENA_SEEDS, AGENA_SCHEDULE, AGENA_WITHOUT, AGENA_SHORTEN_MINUTES } =
  process.env
const { AGENA_COVERING_SEED, AGENA_ROTATION } = process.env

const PROGRAM = fileURLToPath(new URL('cluster-main.js', import.meta.url))
const HAS_TIER = process.env['AGENA_WITH_TIER'] === '1'
const FIRST_SEED = firstSeed()
const SEED_COUNT = Number(AGENA_SEEDS ?? (AGENA_SEED === undefined ? (isLong ? 200 : 0) : 1))
const COVERING_SEED = Number(AGENA_COVERING_SEED ?? AGENA_ROTATION ?? (isLong ? FIRST_SEED : 1))
const SHORTEN_MS = Number(AGENA_SHORTEN_MINUTES ?? (SEED_COUNT > 0 ? 5 : 0)) * 60_000
/** Starting a cluster costs more than a seed, and later seeds meet the history of earlier ones. */
const SEEDS_PER_CLUSTER = 20
/** Each wait of a run has its own limit, so this only ends a program that hangs. */
const TIMEOUT_MS = (SEED_COUNT > 0 ? 100 : 25) * 60_000 + SHORTEN_MS

/** Each step with the tier waits for its effect, so a run that passes has had them all. */
const TIER_SCHEDULE = `
  send count=20; consume count=3; send topic=ShopMails count=5; sendTimed delayMs=3600000
  stop target=slave; evict; deleteTopic topic=ShopMails; evict topic=ShopMails; agree
  sendDelayed level=2; bucketOutage mode=lose-response killsMaster=true; consume count=3
  sendInTransaction outcome=commit staysOpen=true; evict; sendTimed delayMs=3000; restoreFromTier
  consume isNew=true; resetOffsets to=start; evict`

/** @param variables those that repeat this run */
function testCluster(
  title: string,
  variables: string,
  schedules: Schedules,
  hasTier = HAS_TIER,
): void {
  const java = JAVA_MISSING === '' ? '' : `, without Java's consumer${JAVA_MISSING}`
  const suffix = hasTier ? `, with a tier${S3_MISSING}` : java
  const options = { timeout: TIMEOUT_MS, skip: hasTier && S3_MISSING !== '' }
  const label = hasTier ? `AGENA_WITH_TIER=1 ${variables}` : variables
  test(`${title}${suffix}`, options, async ({ onTestFinished }) => {
    const network = NAMESPACES_MISSING === '' && !hasTier ? new GroupNetwork() : undefined
    onTestFinished(() => network?.[Symbol.dispose]())
    const request: ClusterRequest = {
      ...schedules,
      leftOut: AGENA_WITHOUT?.split(',') ?? [],
      shortenMs: SHORTEN_MS,
      hasTier,
      hasJava: JAVA_MISSING === '' && !hasTier,
      networkOwnerPid: network && process.pid,
    }
    const command = { module: PROGRAM, under: network?.under ?? [] }
    const program = new AgenaProcess([JSON.stringify(request)], command)
    onTestFinished(() => program[Symbol.asyncDispose]())
    const { exitCode, stdout, stderr } = await program.ended
    console.log(`${label}: ${stdout}`)
    expect(exitCode, `${label} fails:\n${stderr}`).toBe(0)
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
    testCluster('in every operation and fault, and in a random schedule', variables, schedules)
    const steps = { text: TIER_SCHEDULE, ...(isLong && schedules) }
    const repeating = isLong ? variables : `AGENA_SCHEDULE='${TIER_SCHEDULE}'`
    testCluster('in evictions, an outage and a restore', repeating, steps, true)
  }
  for (let done = 0; done < SEED_COUNT; done += SEEDS_PER_CLUSTER) {
    const [first, length] = [FIRST_SEED + done, Math.min(SEEDS_PER_CLUSTER, SEED_COUNT - done)]
    const seeds = Array.from({ length }, (_, at) => first + at)
    const variables = `AGENA_SEED=${first} AGENA_SEEDS=${length}`
    testCluster(`in seeds ${first} to ${seeds.at(-1)}`, variables, { seeds })
  }
})
