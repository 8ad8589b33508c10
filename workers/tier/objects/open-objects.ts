import { resolve } from 'node:path'
import type { ObjectStore, TierAccess } from '../object-store.ts'
import { FolderStore } from './folder-store.ts'
import { type ObjectsOptions, S3Client } from './s3-client.ts'
import { S3Store } from './s3-store.ts'
import { invalid } from './unavailable.ts'

/** A single letter is a drive of Windows. */
const SCHEME = /^\s*[a-z][a-z\d+.-]+:/i

export type { ObjectsOptions }

/**
 * Checks the settings, without any I/O.
 * @throws {StoreError} `STORE_OPTION_INVALID`
 */
export function openObjects(access: TierAccess, options?: ObjectsOptions): ObjectStore {
  const { tier } = access
  if (tier.startsWith('s3://')) return new S3Store(new S3Client(access, options))
  if (tier === '' || SCHEME.test(tier)) {
    throw invalid(
      'tier must be s3://BUCKET/PREFIX or a folder; tierEndpoint (objectStoreEndpoint) names the server',
    )
  }
  return new FolderStore(resolve(tier))
}
