/** Rejects topics and groups for which the store's file system can have no folder. */
import { StoreError } from '../../../engine/base/errors.ts'
import type { TopicNames } from '../../../workers/store/store.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { deadLetterTopicOf, retryTopicOf } from '../../protocol/system-topics.ts'
import { BrokerError } from '../base/broker-error.ts'

export type StorableNames = Pick<TopicNames, 'flawOf' | 'claim' | 'adopt'>

/** For tables without a store. */
export const ANY_NAMES: StorableNames = { flawOf: () => undefined, claim() {}, adopt() {} }

/** The topics that a group needs sooner or later. */
export function topicsOfGroup(group: string): string[] {
  return [retryTopicOf(group), deadLetterTopicOf(group)]
}

/** @throws {BrokerError} INVALID_PARAMETER with the reason */
export function claimTopics(names: StorableNames, topics: readonly string[]): void {
  try {
    for (const topic of topics) names.claim(topic)
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'STORE_NAME_UNSUPPORTED') throw error
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, `${error.message} (${error.code})`)
  }
}
