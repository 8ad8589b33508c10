/** Runs schedules against an elected group, as a test. The README has the environment variables. */
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { S3_MISSING } from '../../../scripts/s3/s3-server.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { firstSeed, rotation, unlessGate } from '../../helpers/rotation.ts'
import { NAMESPACES_MISSING } from '../trials/trial-network.ts'
import type { ClusterRequest, Schedules } from './cluster-main.ts'
import { JAVA_MISSING } from './java-client.ts'
import { GroupNetwork } from './servers/group-network.ts'

const { AGENA_SEED, AGENA_SEEDS, AGENA_WITHOUT, AGENA_SHORTEN_MINUTES } = process.env
const { AGENA_COVERING_SEED, AGENA_ROTATION } = process.env

const PROGRAM = fileURLToPath(new URL('cluster-main.js', import.meta.url))
const HAS_TIER = process.env['AGENA_WITH_TIER'] === '1'
export const FIRST_SEED = firstSeed()
export const SEED_COUNT = Number(AGENA_SEEDS ?? (AGENA_SEED === undefined ? (isLong ? 200 : 0) : 1))
const COVERING_SEED = Number(AGENA_COVERING_SEED ?? AGENA_ROTATION ?? (isLong ? FIRST_SEED : 1))
/** Every operation and fault, and then, except in the gate, a random schedule. */
export const COVERING = {
  variables: `AGENA_COVERING_SEED=${COVERING_SEED} AGENA_ROTATION=${rotation()}`,
  schedules: { coveringSeed: COVERING_SEED, seeds: unlessGate(rotation()) },
}
const SHORTEN_MS = Number(AGENA_SHORTEN_MINUTES ?? (SEED_COUNT > 0 ? 5 : 0)) * 60_000
/** Each wait of a run has its own limit, so this only ends a program that hangs. */
const TIMEOUT_MS = (SEED_COUNT > 0 ? 100 : 25) * 60_000 + SHORTEN_MS

/** @param variables those that repeat this run */
export function testCluster(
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
