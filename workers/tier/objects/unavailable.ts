import { describeError, StoreError } from '../../../engine/base/errors.ts'

export const CLOSED = 'the tier is closed'

/** @param reason an error or a text */
export function unavailable(action: string, reason: unknown): StoreError {
  return new StoreError('STORE_TIER_UNAVAILABLE', `${action} failed: ${describeError(reason)}`)
}

export function missing(key: string): StoreError {
  return new StoreError('STORE_TIER_CORRUPT', `${key} of the tier is missing`)
}

export function tooShort(key: string): StoreError {
  return new StoreError('STORE_TIER_CORRUPT', `the end of ${key} of the tier is missing`)
}

export function invalid(message: string): StoreError {
  return new StoreError('STORE_OPTION_INVALID', message)
}
