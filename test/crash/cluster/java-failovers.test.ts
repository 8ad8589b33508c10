/**
 * Java's push consumer has to keep consuming while masters are killed, freeze or hand over, and
 * when they lead again. It may skip no message, and get none again whose commit all members had.
 */
import { describe, expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { electedGroup } from './capabilities.ts'
import { runCluster } from './cluster-run.ts'
import { describeFindings } from './failure-report.ts'
import { JAVA_MISSING, useJava } from './java-client.ts'
import { parseSchedule } from './schedule.ts'

const ROUND_COUNT = Number(process.env['AGENA_FAILOVERS'] ?? (isLong ? 50 : 2))
const ROUND_TIMEOUT_MS = 120_000
const STOPS = ['stop signal=SIGKILL', 'stop signal=SIGKILL', 'stop signal=SIGTERM']
/** The processes survive these, so the second half shows whether demotions leak memory. */
const DEMOTIONS = ['freeze ms=3500', 'handOver target=otherSlave']
const MISSING = ETCD_MISSING || JAVA_MISSING

/** The next round begins with another master, so that each member takes each part. */
function roundOf(at: number): string {
  const failovers = at < ROUND_COUNT / 2 ? STOPS : DEMOTIONS
  const failover = failovers[at % failovers.length]
  const next = at % 3 === 2 ? 'handOver target=otherSlave' : ''
  return `failConsumption; ${failover}; awaitConsumers; agree; failBack; awaitConsumers; ${next}`
}

describe.skipIf(MISSING !== '')(`Java's push consumer${MISSING}`, () => {
  const java = useJava()
  const timeout = (ROUND_COUNT + 2) * ROUND_TIMEOUT_MS

  test(`keeps consuming through ${ROUND_COUNT} failovers and failbacks`, { timeout }, async () => {
    const schedule = Array.from({ length: ROUND_COUNT }, (_, at) => roundOf(at)).join('\n')
    const result = await runCluster(
      electedGroup(),
      (operations) => parseSchedule(schedule, operations),
      java(),
    )
    console.log(result.summary)
    expect(result.findings, describeFindings(result)).toEqual([])
  })
})
