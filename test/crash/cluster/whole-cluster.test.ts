/**
 * To its clients, an elected group has to look like one broker that sometimes restarts. Real
 * servers run schedules of operations and faults, and are compared with a model of that broker.
 * The README in this folder has the rules and the environment variables.
 */
import { beforeAll, describe, test } from 'vitest'
import { resolveJavaToolchain } from '../../../scripts/java/java-toolchain.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { NAMESPACES_MISSING } from '../trials/trial-network.ts'
import { COVERING, FIRST_SEED, SEED_COUNT, testCluster } from './elected-run.ts'
import { JAVA_MISSING, JAVA_START_TIMEOUT_MS } from './java-client.ts'

const { AGENA_SEED, AGENA_SCHEDULE } = process.env
/** Starting a cluster costs more than a seed, and later seeds meet the history of earlier ones. */
const SEEDS_PER_CLUSTER = 20

describe.skipIf(ETCD_MISSING !== '')(`an elected group acts as one broker${ETCD_MISSING}`, () => {
  // Maven cannot fetch anything from inside the group's network.
  if (JAVA_MISSING === '')
    beforeAll(async () => {
      await resolveJavaToolchain()
    }, JAVA_START_TIMEOUT_MS)
  if (NAMESPACES_MISSING !== '') test.skip(`in network partitions${NAMESPACES_MISSING}`)

  if (AGENA_SCHEDULE !== undefined) {
    testCluster('in the given schedule', 'AGENA_SCHEDULE', { text: AGENA_SCHEDULE })
    return
  }
  if (AGENA_SEED === undefined) {
    const { schedules, variables } = COVERING
    testCluster('in every operation and fault', variables, schedules)
  }
  for (let done = 0; done < SEED_COUNT; done += SEEDS_PER_CLUSTER) {
    const [first, length] = [FIRST_SEED + done, Math.min(SEEDS_PER_CLUSTER, SEED_COUNT - done)]
    const seeds = Array.from({ length }, (_, at) => first + at)
    const variables = `AGENA_SEED=${first} AGENA_SEEDS=${length}`
    testCluster(`in seeds ${first} to ${seeds.at(-1)}`, variables, { seeds })
  }
})
