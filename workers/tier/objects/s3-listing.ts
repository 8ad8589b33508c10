import { isSuccess } from './http-exchange.ts'
import { documentOf, type S3Client } from './s3-client.ts'
import { elementsOf, textOf } from './s3-xml.ts'

interface Listing {
  readonly query: Readonly<Record<string, string>>
  /** Rejections that stand for an empty listing. */
  readonly accepts: readonly (number | string)[]
  readonly root: string
  readonly entry: string
  /** The parameters for the next page, and the elements that have their values. */
  readonly markers: Readonly<Record<string, string>>
}

export const OBJECTS: Listing = {
  query: { 'list-type': '2', delimiter: '/' },
  accepts: [],
  root: 'ListBucketResult',
  entry: 'Contents',
  markers: { 'continuation-token': 'NextContinuationToken' },
}

export const UPLOADS: Listing = {
  // MinIO takes any other prefix for a whole key.
  query: { uploads: '', prefix: '' },
  // OSS does not count this request among those of S3 that it supports.
  accepts: [501, 'NotImplemented'],
  root: 'ListMultipartUploadsResult',
  entry: 'Upload',
  markers: { 'key-marker': 'NextKeyMarker', 'upload-id-marker': 'NextUploadIdMarker' },
}

/** The entries directly in a folder, from all pages. */
export async function* entriesOf(
  client: S3Client,
  listing: Listing,
  folder: string,
): AsyncIterable<{ key: string; xml: string }> {
  const prefix = client.prefix + folder
  for (let query: Listing['query'] | undefined = listing.query; query !== undefined;) {
    const page: Page = await client.send(
      { method: 'GET', key: folder, isListing: true, query, accepts: listing.accepts },
      (response) =>
        pageOf(listing, isSuccess(response.status) ? documentOf(response, listing.root) : ''),
    )
    for (const xml of page.entries) {
      const path = textOf(xml, 'Key')
      const name = path.slice(prefix.length)
      // Web consoles create an object with an empty name for each folder.
      if (path.startsWith(prefix) && /^[^/]+$/.test(name)) yield { key: folder + name, xml }
    }
    query = page.nextQuery
  }
}

interface Page {
  readonly entries: readonly string[]
  readonly nextQuery?: Listing['query']
}

function pageOf({ query, entry, markers }: Listing, xml: string): Page {
  const entries = elementsOf(xml, entry)
  if (textOf(xml, 'IsTruncated') !== 'true') return { entries }
  const next = Object.entries(markers).map(
    ([name, element]) => [name, textOf(xml, element)] as const,
  )
  if (next.every(([, value]) => value === '')) throw new Error('the listing names no next page')
  return { entries, nextQuery: { ...query, ...Object.fromEntries(next) } }
}
