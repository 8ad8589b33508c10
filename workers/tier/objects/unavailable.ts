import { describeError, StoreError } from '../../../engine/base/errors.ts'

export const CLOSED = 'the tier is closed'

/** @param reason an error or a text */
export function unavailable(action: string, reason: unknown): StoreError {
  return new StoreError('STORE_TIER_UNAVAILABLE', `${action} failed: ${describeError(reason)}`)
}
