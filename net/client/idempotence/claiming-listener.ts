import type { Logger } from '../../../engine/base/logger.ts'
import { failureTest, isPartialFailure } from '../consumer/listener-outcome.ts'
import type { MessageListener } from '../consumer/push-options.ts'
import type { ReceivedMessage } from '../message/message.ts'
import type { ClaimStore } from './claim-store.ts'
import { HeldClaims } from './held-claims.ts'
import type { IdempotentListener } from './idempotent-listener.ts'
import { isConsumed } from './known-result.ts'
import { firstOfEachKey, type MessageKeys } from './message-keys.ts'

/** Options of {@link claimingListener}. */
export interface ClaimingListenerOptions extends MessageKeys {
  readonly store: ClaimStore
  /** Time after which a claim ends unless it is extended, in milliseconds. */
  readonly claimMs: number
  /** Time for which claims are extended, in milliseconds. */
  readonly consumeTimeoutMs: number
  readonly logger: Logger
}

/** Claims the keys of messages before it calls a listener, and marks them as done after it. */
export function claimingListener(
  listener: IdempotentListener,
  options: ClaimingListenerOptions,
): MessageListener {
  return async (messages, context) => {
    const firsts = firstOfEachKey(messages, options.keyOf)
    const claims = new HeldClaims(options)
    let isDone = (_key: string): boolean => false
    try {
      const fresh: ReceivedMessage[] = []
      for (const [key, message] of firsts) {
        let state = await claims.claim(key)
        const legacyKey = options.legacyKeyOf?.(message)
        if (state === 'claimed' && legacyKey !== undefined) state = await claims.probe(legacyKey)
        // The result counts for all messages, and in an ordered queue none may pass another.
        if (state === 'busy') return 'later'
        if (state === 'claimed') fresh.push(message)
      }
      if (fresh.length === 0) return 'success'
      const result = await listener(fresh, context, undefined)
      const isAllDone = isConsumed(result, context)
      const hasFailed = isPartialFailure(result) ? failureTest(result, fresh) : () => !isAllDone
      isDone = (key) => !hasFailed(firsts.get(key)!)
      return result
    } finally {
      await claims.settle(isDone)
    }
  }
}
