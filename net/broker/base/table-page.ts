/**
 * Tables that tools and slaves read page by page (TopicConfigManager.subTopicConfigTable,
 * SubscriptionGroupManager.subGroupTable).
 */
import { DataVersion, sameDataVersion } from '../../protocol/data-version.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { BrokerError } from './broker-error.ts'

/** Most entries of a page (Java: `splitMetadataSize`). */
const PAGE_COUNT_MAX = 2000

/** The page that a request asks for. Requests of older clients leave all fields out. */
export interface AskedPage {
  /** Number of entries in the previous pages. */
  readonly start: number | undefined
  readonly countMax: number | undefined
  /** The table's version when the previous pages were read, as JSON. */
  readonly dataVersion: string | undefined
}

/**
 * The sorted names of one page; undefined for older clients, which get all. The first page comes
 * again when the table has changed since the previous pages.
 *
 * Java's clients, which ask for the largest pages, stop one entry early
 * (MQClientAPIImpl.getAllTopicConfig). So a page that would leave one entry leaves two.
 * @throws {BrokerError} INVALID_PARAMETER for an impossible page
 */
export function pageOf(
  table: { readonly sortedKeys: readonly string[] },
  version: DataVersion,
  { start, countMax, dataVersion }: AskedPage,
): readonly string[] | undefined {
  if (start === undefined && countMax === undefined && dataVersion === undefined) return undefined
  if ((start ?? 0) < 0 || (countMax ?? 1) <= 0) {
    const remark = `there is no page of ${countMax} entries from ${start} on`
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
  const first = isSame(dataVersion, version) ? (start ?? 0) : 0
  const count = Math.min(countMax ?? PAGE_COUNT_MAX, PAGE_COUNT_MAX)
  const names = table.sortedKeys
  const leavesOne = count === PAGE_COUNT_MAX && first + count === names.length - 1
  return names.slice(first, first + count - (leavesOne ? 1 : 0))
}

function isSame(dataVersion: string | undefined, version: DataVersion): boolean {
  if (dataVersion === undefined || dataVersion.trim() === '') return false
  return sameDataVersion(decodeBody(DataVersion, Buffer.from(dataVersion)), version)
}
