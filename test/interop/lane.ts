import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe } from 'vitest'
import { missingJavaTools } from '../../scripts/java/java-toolchain.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { startAgena } from './agena-peers.ts'
import type { Cluster, Side } from './cluster.ts'
import { type JavaPeerOptions, startJavaBroker } from './java-peers.ts'

const missing = await missingJavaTools()
/** Reason to skip these tests on this machine. */
const obstacle = missing.length === 0 ? undefined : `no ${missing.join(', ')} on this machine`

/**
 * With `AGENA_INTEROP_CONTROL=1`, Apache RocketMQ's broker takes the place of Agena's. A test that
 * fails then is wrong itself.
 */
const isControl = process.env['AGENA_INTEROP_CONTROL'] === '1'

/** Tests that need Apache RocketMQ. On a machine without Java they are skipped. */
export function describeWithJava(name: string, body: () => void): void {
  describeUnless(obstacle, name, body)
}

export const sides: readonly Side[] = ['java', 'agena']

/** Tests of one side. Their name contains the side. */
export function describeSide(side: Side, name: string, body: () => void): void {
  describeWithJava(`${name} (${side})`, body)
}

/** Runs the same tests with Apache RocketMQ's broker and with Agena's. */
export function describeEachSide(name: string, body: (side: Side) => void): void {
  for (const side of sides) describeSide(side, name, () => body(side))
}

/** Runs tests with Agena's broker, and with `--long` also with Apache RocketMQ's. */
export function describeEachSideIfLong(name: string, body: (side: Side) => void): void {
  if (isLong) describeEachSide(name, body)
  else describeSide('agena', name, () => body('agena'))
}

/** Tests of behaviour in which Agena differs from Apache RocketMQ. A control run skips them. */
export function describeAgenaAlone(name: string, body: () => void): void {
  describeUnless(isControl ? 'Apache RocketMQ differs' : obstacle, name, body)
}

function describeUnless(reason: string | undefined, name: string, body: () => void): void {
  const describeOrSkip = reason === undefined ? describe : describe.skip
  describeOrSkip(reason === undefined ? name : `${name} [${reason}]`, body)
}

export function startCluster(side: Side, options: JavaPeerOptions): Promise<Cluster> {
  return side === 'java' || isControl ? startJavaBroker(options) : startAgena(options)
}

export interface Scratch extends AsyncDisposable {
  readonly path: string
}

/** Creates a folder for one suite. `AGENA_KEEP_SCRATCH=1` keeps it and prints its path. */
export async function makeScratch(name: string): Promise<Scratch> {
  const path = await mkdtemp(join(tmpdir(), `agena-interop-${name}-`))
  return {
    path,
    [Symbol.asyncDispose]: async () => {
      if (process.env['AGENA_KEEP_SCRATCH'] === '1') console.log(`kept ${path}`)
      else await rm(path, { recursive: true, force: true })
    },
  }
}
