/** The check of `capabilities/deployments.ts`, in an elected group whose faults lose no data. */
import { expect, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { firstSeed, unlessGate } from '../../helpers/rotation.ts'
import { deployments } from './capabilities/deployments.ts'
import { faults } from './capabilities/faults.ts'
import { type Plan, runCluster, type Setup } from './cluster-run.ts'
import { describeFindings } from './failure-report.ts'
import { formatStep, generateSchedule, parseSchedule } from './schedule.ts'
import { ElectedGroup } from './servers/elected-group.ts'

const { AGENA_SCHEDULE, AGENA_SEED, AGENA_SEEDS } = process.env

/** Each line has lost messages of some kind of consumer without the rule that it tests. */
const KNOWN = `
  canary filter=red; emit; checkDelivery
  refilter filter=anySql; canary filter=redSql; emit; checkDelivery
  resize topic=ShopLate; resize read=6 write=6; checkDelivery
  setRetryQueues count=4; emit fails=true; checkDelivery
  resizeRetries count=4; emit fails=true; resizeRetries count=1; setAttributes; checkDelivery
  leave; emit; resize read=2 write=2; handOver; checkDelivery; reset to=first`
const FAULTS = ['stop', 'handOver', 'recover']
const SEED_COUNT = Number(AGENA_SEEDS ?? (isLong && AGENA_SEED === undefined ? 40 : 1))

const SETUP: Setup<ElectedGroup> = {
  create: (folder, findings) => ElectedGroup.create(folder, findings, {}),
  capabilities: [faults, deployments],
}

function planOf(seed: number): Plan {
  return (all) => {
    const harmless = [...all].filter(([name, { isFault }]) => !isFault || FAULTS.includes(name))
    return generateSchedule(seed, new Map(harmless))
  }
}

/** @returns the broken rules, with the schedule that repeats the run */
async function run(plan: Plan): Promise<string> {
  const result = await runCluster(SETUP, plan, undefined)
  const schedule = `AGENA_SCHEDULE='${result.steps.map(formatStep).join('; ')}'`
  return result.findings.length === 0 ? '' : `${schedule}\n${describeFindings(result)}`
}

const options = { skip: ETCD_MISSING !== '', timeout: 600_000 }
const rule = 'every group gets every message, or its lag shows it'
if (AGENA_SEED === undefined) {
  test(`${rule}${ETCD_MISSING}`, options, async () => {
    expect(await run((all) => parseSchedule(AGENA_SCHEDULE ?? KNOWN, all))).toBe('')
  })
}
const length = AGENA_SCHEDULE === undefined ? SEED_COUNT : 0
for (const seed of unlessGate(...Array.from({ length }, (_, at) => firstSeed() + at))) {
  test(`${rule}, with AGENA_SEED=${seed}${ETCD_MISSING}`, options, async () => {
    expect(await run(planOf(seed))).toBe('')
  })
}
