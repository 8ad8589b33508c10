/**
 * Several groups may share the name of a retry topic, see `isSharedRetryName`. RocketMQ then
 * delivers all its messages to each of them.
 */
import { PropertyName } from '../../../engine/format/message-const.ts'
import { PropertyFinder } from '../../../engine/format/properties-codec.ts'
import {
  createRecordView,
  RecordVerdict,
  readRecord,
} from '../../../engine/format/record-decoder.ts'
import type { MessageFilter } from '../../../workers/store/store.ts'

const ORIGIN_GROUP = 0
const FIRST_POP_TIME = 1
const view = createRecordView()
let finder: PropertyFinder | undefined

/** Matches the retries of one group that also match its filter. */
export class OwnRetries implements MessageFilter {
  readonly #group: string
  readonly #filter: MessageFilter | undefined

  constructor(group: string, filter: MessageFilter | undefined) {
    this.#group = group
    this.#filter = filter
  }

  matchesTagsCode(tagsCode: number): boolean {
    return this.#filter?.matchesTagsCode(tagsCode) ?? true
  }

  matchesRecord(bytes: Buffer, start: number, end: number): boolean {
    // A corrupt record matches, so that the consumer gets an error.
    if (readRecord(bytes, start, end, view, { checkCrc: false }) !== RecordVerdict.WHOLE)
      return true
    finder ??= new PropertyFinder([PropertyName.ORIGIN_GROUP, PropertyName.FIRST_POP_TIME])
    finder.scan(bytes, view.propertiesStart, view.propertiesEnd)
    // Earlier versions of RocketMQ do not name the group.
    const isOwn = finder.has(ORIGIN_GROUP)
      ? bytes.toString('utf8', finder.startOf(ORIGIN_GROUP), finder.endOf(ORIGIN_GROUP)) ===
        this.#group
      : finder.has(FIRST_POP_TIME)
    return isOwn && (this.#filter?.matchesRecord?.(bytes, start, end) ?? true)
  }
}
