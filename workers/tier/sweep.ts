/**
 * Deletes what no state of the grace period needs. The _horizon_ is the manifest that was the
 * newest when that period began:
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
import { listStates, loadState } from './shared-manifest.ts'

export interface Sweep {
  readonly objects: ObjectStore
  /** The writer's last manifest, and the last serial number of an upload that has ended. */
  readonly manifest: Manifest
  readonly serial: number
  /** The start of the grace period, by the tier's clock. */
  readonly sinceMs: number
  /** What the last sweep has returned. */
  readonly lastHorizon: number | undefined
}

/** @returns the number of the horizon; 0 for none */
export async function sweep(job: Sweep): Promise<number> {
  const { objects, manifest, serial, sinceMs, lastHorizon } = job
  const states = await listStates(objects)
  const isOld = ({ number, modifiedMs }: (typeof states)[number]): boolean =>
    number <= manifest.number && modifiedMs <= sinceMs
  const number = states.findLast(isOld)?.number ?? 0
  if (number === lastHorizon && serial === manifest.serial) return number
  const horizon = number === manifest.number ? manifest : await loadState(objects, number)
  for (const state of states) {
    if (horizon !== undefined && state.number < number)
      await objects.delete(manifestKey(state.number))
  }
  const named = horizon && objectsOf(horizon).set(leaseKey(horizon.writer.term), undefined)
  const isSuperseded = (key: string) => horizon && precedes(key, horizon) && !named!.has(key)
  const hasEnded = (key: string) =>
    !key.startsWith('lease/') && precedes(key, { ...manifest, serial })
  // What a failed or interrupted upload has left is in no state, and needs no grace.
  const hasFailed = (key: string) => hasEnded(key) && !precedes(key, manifest)
  for (const folder of OBJECT_FOLDERS) {
    for await (const { key } of objects.list(folder)) {
      if (isSuperseded(key) === true || hasFailed(key)) await objects.delete(key)
    }
    if (folder !== 'lease/') await objects.discardUnfinished(folder, hasEnded)
  }
  return number
}
