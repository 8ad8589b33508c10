/** Finds the objects that a manifest names and its tier has lost, without a download. */
import { type Manifest, objectsOf } from '../../engine/tier/manifest.ts'
import type { ObjectStore } from './object-store.ts'

/** The other folders have the objects of all earlier states, and are slow to list. */
const LISTED_FOLDERS = ['log/', 'queues/']
const REQUESTS_IN_FLIGHT = 8

/** A sealed segment's object of the wrong size counts as missing. */
export async function findMissing(objects: ObjectStore, manifest: Manifest): Promise<Set<string>> {
  const wanted = objectsOf(manifest)
  for (const folder of manifest.history.segments.length > 0 ? LISTED_FOLDERS : []) {
    for await (const { key, sizeBytes } of objects.list(folder)) {
      if (wanted.get(key) === sizeBytes) wanted.delete(key)
    }
  }
  const others = [...wanted.keys()].filter(
    (key) => !LISTED_FOLDERS.some((folder) => key.startsWith(folder)),
  )
  while (others.length > 0) {
    const looks = others.splice(0, REQUESTS_IN_FLIGHT).map(async (key) => {
      if ((await objects.versionOf(key)) !== undefined) wanted.delete(key)
    })
    await Promise.all(looks)
  }
  return new Set(wanted.keys())
}
