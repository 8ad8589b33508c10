/**
 * Runs under `fail-calls`: `trial-main.js FOLDER`. It gets plans as lines of JSON, and answers each
 * with its outcome.
 */
import { ok } from 'node:assert/strict'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describeError } from '../../../engine/base/errors.ts'
import { verifyStore } from '../../../workers/recovery/verify-store.ts'
import { BrokerLoad } from './broker-load.ts'
import type { Outcome, TrialPlan } from './fault.ts'
import { FaultSwitch, sweepFiles } from './fault-switch.ts'
import { LibraryLoad } from './library-load.ts'
import { Trial } from './trial.ts'

const LOADS = { library: LibraryLoad, broker: BrokerLoad }

const [, , sweepFolder = ''] = process.argv
using faultSwitch = new FaultSwitch(sweepFolder)
let trialCount = 0

for await (const line of createInterface({ input: process.stdin })) {
  trialCount += 1
  const folder = join(sweepFiles(sweepFolder).stores, `${process.pid}-${trialCount}`)
  mkdirSync(folder, { recursive: true })
  console.log(JSON.stringify(await runTrial(JSON.parse(line), folder)))
}

async function runTrial({ load, variant, fault }: TrialPlan, folder: string): Promise<Outcome> {
  const trial = new Trial(faultSwitch, fault)
  try {
    const sites = await trial.run(new LOADS[load](trial, folder, variant))
    await expectNoDamage(join(folder, 'store'))
    rmSync(folder, { recursive: true })
    return { sites, failedCount: faultSwitch.failedCount }
  } catch (error) {
    const violation = `${describeError(error)}\n${trial.story}`
    return { sites: [], failedCount: faultSwitch.failedCount, violation }
  }
}

async function expectNoDamage(directory: string): Promise<void> {
  const { segments, damagedQueues, indexFiles } = await verifyStore(directory, { all: true })
  const damage = [
    ...segments.flatMap((segment) => segment.damages),
    ...damagedQueues,
    ...indexFiles.filter((file) => file.damageCount > 0),
  ]
  ok(damage.length === 0, `verify finds damage: ${JSON.stringify(damage)}`)
}
