import { javaHash } from '../../../engine/format/java-hash.ts'
import { SIGNATURE } from '../../protocol/request-signature.ts'

const BUCKET_COUNT_FIRST = 16
/** The hook that signs a request creates the map of its fields with this capacity. */
const SIGNED_CAPACITY = 256
const LOAD_FACTOR = 0.75
const HALF_WORD_BITS = 16

/**
 * The entries in the order of a Java `HashMap` that they were put into one by one. The Java client
 * writes properties and header fields in that order.
 */
export function inJavaMapOrder(
  entries: ReadonlyMap<string, string>,
  capacity = BUCKET_COUNT_FIRST,
): Map<string, string> {
  let bucketCount = capacity
  while (entries.size > bucketCount * LOAD_FACTOR) bucketCount *= 2
  const placed = Array.from(entries, (entry) => {
    const hash = javaHash(entry[0])
    return { entry, bucket: (hash ^ (hash >>> HALF_WORD_BITS)) & (bucketCount - 1) }
  })
  return new Map(placed.sort((left, right) => left.bucket - right.bucket).map(({ entry }) => entry))
}

/** The fields of a request header in the order of the Java client. */
export function inJavaFieldOrder(fields: ReadonlyMap<string, string>): Map<string, string> {
  return inJavaMapOrder(fields, fields.has(SIGNATURE) ? SIGNED_CAPACITY : BUCKET_COUNT_FIRST)
}
