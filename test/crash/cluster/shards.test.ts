/**
 * The model of the whole-cluster test, against shards behind a proxy that are killed and added.
 * The README in this folder has the rules.
 */
import { expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { firstSeed, isGate } from '../../helpers/rotation.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { batches } from './capabilities/batches.ts'
import { broadcastConsumers } from './capabilities/broadcast-consumers.ts'
import { proxiedClients } from './capabilities/proxied-clients.ts'
import { shardFaults } from './capabilities/shard-faults.ts'
import { changingTopic, volatileTopic } from './capabilities/topic-churn.ts'
import { CAPABILITIES } from './capabilities.ts'
import { runCluster, type Setup } from './cluster-run.ts'
import { coveringSchedule, uncovered } from './coverage.ts'
import { describeFindings } from './failure-report.ts'
import { generateSchedule, type Operations, parseSchedule, type Step } from './schedule.ts'
import { ShardedBroker } from './servers/sharded-broker.ts'

const { AGENA_SEED, AGENA_SCHEDULE } = process.env
const SEED_COUNT = isLong && AGENA_SEED === undefined ? 20 : 1
const IS_COVERING = AGENA_SCHEDULE === undefined && !isGate()

const SHARDS: Setup<ShardedBroker> = {
  create: (folder, findings) => ShardedBroker.create(folder, findings),
  capabilities: [
    shardFaults,
    proxiedClients,
    ...CAPABILITIES,
    ...[broadcastConsumers, batches, changingTopic, volatileTopic],
  ],
}

/** Decisions that a shard misses while it is down or absent, before an expiry excuses a loss. */
const OPENING = `
  saveAcl via=slave; send; consume; killUnderLoad target=first
  killShard target=last &; pause; deleteUser; deleteTopic; createTopic queues=2; saveGroup
  sendThroughProxy kind=committed; addShard; sendThroughProxy count=12
  killUnderLoad target=last; killUnderLoad target=all; conclude`

function* scheduleOf(seed: number, operations: Operations, effective: readonly Step[]) {
  yield* parseSchedule(AGENA_SCHEDULE ?? OPENING, operations)
  if (!IS_COVERING) return
  yield* coveringSchedule(seed, operations, effective)
  if (isLong) yield* generateSchedule(seed, operations)
}

const skip = findProgram('haproxy') === undefined
const note = skip ? ' [no haproxy]' : ''
const options = { skip, timeout: 1_200_000 }
const seeds = Array.from({ length: SEED_COUNT }, (_, at) => firstSeed() + at)
test.each(seeds)(`shards break no rule, with AGENA_SEED=%i${note}`, options, async (seed) => {
  const result = await runCluster(SHARDS, (...all) => scheduleOf(seed, ...all), undefined)
  console.log(result.summary)
  if (result.findings.length > 0) expect.fail(describeFindings(result))
  expect(result.effective).not.toEqual([])
  expect(IS_COVERING ? uncovered(result.operations, result.effective) : []).toEqual([])
})
