/**
 * Deletions that admin tools ask for (AdminBrokerProcessor). The files are deleted after the
 * answer.
 */

import type { Store } from '../../../workers/store/store.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { Route } from '../base/routes.ts'
import { rethrowForResponse } from '../base/store-failure.ts'
import type { TopicConfigs } from '../topics/topic-configs.ts'
import { unknownTopics } from '../topics/unknown-topics.ts'

export interface CleaningParts {
  readonly store: Store
  readonly topics: TopicConfigs
}

export function cleaningRoutes({ store, topics }: CleaningParts): readonly Route[] {
  return [
    [RequestCode.DELETE_EXPIRED_COMMITLOG, answered(() => store.retention.deleteExpired())],
    // Java also forgets the end of empty queues, and then uses their offsets again.
    [RequestCode.CLEAN_EXPIRED_CONSUMEQUEUE, answered(() => store.retention.trim())],
    [RequestCode.CLEAN_UNUSED_TOPIC, answered(() => deleteUnusedTopics(store, topics))],
  ]
}

function answered(act: () => void | Promise<void>): RequestHandler {
  return async (request) => {
    await act()
    return createResponse(request, ResponseCode.SUCCESS)
  }
}

/** Deletes the queues of topics that do not exist any more. */
async function deleteUnusedTopics(store: Store, topics: TopicConfigs): Promise<void> {
  const unused = unknownTopics(store, topics)
  await Promise.all(unused.map((topic) => store.deleteTopic(topic))).catch(rethrowForResponse)
}
