import { readdir } from 'node:fs/promises'
import type { TierAccess } from '../object-store.ts'
import { unlessMissing } from './folder-files.ts'
import { documentOf, S3Client } from './s3-client.ts'
import { OBJECTS } from './s3-listing.ts'
import { elementsOf, textOf } from './s3-xml.ts'

/** The folders directly below a place, among them those of its brokers. S3 gives the first 1000. */
export async function childNames(access: TierAccess): Promise<readonly string[]> {
  if (!access.tier.startsWith('s3://')) {
    const entries = await unlessMissing(readdir(access.tier, { withFileTypes: true }))
    return (entries ?? []).filter((entry) => !entry.isFile()).map(({ name }) => name)
  }
  const client = new S3Client(access)
  try {
    const prefixes = await client.send(
      { method: 'GET', key: '', isListing: true, query: OBJECTS.query },
      (response) => elementsOf(documentOf(response, OBJECTS.root), 'CommonPrefixes'),
    )
    return prefixes.map((xml) => textOf(xml, 'Prefix').slice(client.prefix.length, -1))
  } finally {
    client.close()
  }
}
