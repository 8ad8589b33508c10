/**
 * Deletes objects that no retained manifest references. The _horizon_ is the manifest that was the
 * newest when the grace period began:
 *
 *   manifests   39   40   41   42   43   44
 *               └ deleted ┘    ▲ horizon  └─ newest
 *
 * An object is named by an unbroken run of manifests, or by none. So one that precedes the horizon,
 * and is not in it, is in no later manifest either. That stays true whatever a writer does
 * meanwhile.
 */
import {
  leaseKey,
  type Manifest,
  manifestKey,
  OBJECT_FOLDERS,
  objectsOf,
  precedes,
} from '../../engine/tier/manifest.ts'
import type { ObjectStore } from './object-store.ts'
import { listStates, loadState, type TierState } from './shared-manifest.ts'

export interface Sweep {
  readonly objects: ObjectStore
  /** The writer's last manifest, and the last serial number of an upload that has ended. */
  readonly manifest: Manifest
  readonly serial: number
  /** The start of the grace period, by the tier's clock. */
  readonly sinceMs: () => Promise<number>
  /** What the last sweep has returned. */
  readonly lastHorizon: number | undefined
}

/** A folder that denies this many deletions in a row is left for the next sweep. */
const FAILED_COUNT_MAX = 16

type Attempt = (step: () => Promise<void>) => Promise<boolean>

/**
 * A step that fails stops no other.
 * @returns the number of the horizon; 0 for none
 * @throws the first failure
 */
export async function sweep(job: Sweep): Promise<number> {
  const { objects, manifest, serial, lastHorizon } = job
  const failures: unknown[] = []
  const attempt: Attempt = async (step) => {
    const [end] = await Promise.allSettled([step()])
    if (end.status === 'rejected') failures.push(end.reason)
    return end.status === 'fulfilled'
  }
  let number = 0
  let horizon: Manifest | undefined
  await attempt(async () => {
    const sinceMs = await job.sinceMs()
    const states = await listStates(objects)
    const isOld = (state: TierState) =>
      state.number <= manifest.number && state.modifiedMs <= sinceMs
    number = states.findLast(isOld)?.number ?? 0
    if (number === lastHorizon && serial === manifest.serial) return
    horizon = number === manifest.number ? manifest : await loadState(objects, number)
    // The lowest first, and none after a failure: writers rely on that.
    for (const state of horizon === undefined ? [] : states) {
      if (state.number < number) await objects.delete(manifestKey(state.number))
    }
  })
  if (failures.length === 0 && number === lastHorizon && serial === manifest.serial) return number
  await sweepObjects(job, horizon, attempt)
  if (failures.length > 0) throw failures[0]
  return number
}

async function sweepObjects(
  { objects, manifest, serial }: Sweep,
  horizon: Manifest | undefined,
  attempt: Attempt,
): Promise<void> {
  const named = horizon && objectsOf(horizon).set(leaseKey(horizon.writer.term), undefined)
  const isSuperseded = (key: string) => horizon && precedes(key, horizon) && !named!.has(key)
  const hasEnded = (key: string) =>
    !key.startsWith('lease/') && precedes(key, { ...manifest, serial })
  // What a failed or interrupted upload has left is in no state, and needs no grace.
  const hasFailed = (key: string) => hasEnded(key) && !precedes(key, manifest)
  for (const folder of OBJECT_FOLDERS) {
    await attempt(async () => {
      let failedCount = 0
      for await (const { key } of objects.list(folder)) {
        if (isSuperseded(key) !== true && !hasFailed(key)) continue
        failedCount = (await attempt(() => objects.delete(key))) ? 0 : failedCount + 1
        if (failedCount === FAILED_COUNT_MAX) return
      }
    })
    if (folder !== 'lease/') await attempt(() => objects.discardUnfinished(folder, hasEnded))
  }
}
