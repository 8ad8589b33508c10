import { resolve } from 'node:path'
import process from 'node:process'
import { StoreError } from '../../../engine/base/errors.ts'
import type { ObjectStore, TierAccess } from '../object-store.ts'
import { FolderStore } from './folder-store.ts'
import { S3Client } from './s3-client.ts'
import { s3LocationOf } from './s3-location.ts'
import { S3Store } from './s3-store.ts'

/** A single letter is a drive of Windows. */
const SCHEME = /^\s*[a-z][a-z\d+.-]+:/i

export interface ObjectsOptions {
  /**
   * Time without progress after which a request to S3 fails.
   * @default 10000
   */
  readonly silenceMs?: number
}

/**
 * Checks the settings, without any I/O.
 * @throws {StoreError} `STORE_OPTION_INVALID`
 */
export function openObjects(
  access: TierAccess,
  { silenceMs = 10_000 }: ObjectsOptions = {},
): ObjectStore {
  const { tier } = access
  if (tier.startsWith('s3://')) {
    return new S3Store(new S3Client(s3LocationOf(access, process.env), silenceMs))
  }
  if (tier === '' || SCHEME.test(tier)) {
    const message = 'tier must be s3://BUCKET/PREFIX or a folder; tierEndpoint names the server'
    throw new StoreError('STORE_OPTION_INVALID', message)
  }
  return new FolderStore(resolve(tier))
}
