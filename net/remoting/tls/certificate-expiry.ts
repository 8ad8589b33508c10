/** When the certificates of a server stop being valid, and from when on it warns of that. */
import type { X509Certificate } from 'node:crypto'
import { systemClock } from '../../../engine/base/real-timers.ts'
import { DAY_MS } from '../../../engine/base/units.ts'

const WARNING_MS_MAX = 21 * DAY_MS
/** Automatic renewal usually begins with a third of the lifetime left, and must come first. */
const WARNING_SHARE_MAX = 1 / 4

/** Times are in ms since 1970. */
export interface Validity {
  /** The file with the certificate. */
  readonly path: string
  readonly startMs: number
  readonly warningMs: number
  readonly endMs: number
}

export interface Expiry {
  readonly code: 'CERTIFICATE_NOT_YET_VALID' | 'CERTIFICATE_EXPIRING' | 'CERTIFICATE_EXPIRED'
  /** Names the file and the time. */
  readonly text: string
}

export function validityOf({ validFrom, validTo }: X509Certificate, path: string): Validity {
  const [startMs, endMs] = [Date.parse(validFrom), Date.parse(validTo)]
  const aheadMs = Math.min(WARNING_MS_MAX, (endMs - startMs) * WARNING_SHARE_MAX)
  return { path, startMs, warningMs: endMs - aheadMs, endMs }
}

export function byEnd(left: Validity, right: Validity): number {
  return left.endMs - right.endMs
}

/** A start that is still to come, or the earliest end among those that have passed or are near. */
export function firstExpiry(validities: readonly Validity[]): Expiry | undefined {
  const nowMs = systemClock()
  const early = validities.find(({ startMs }) => nowMs < startMs)
  if (early !== undefined) {
    const start = new Date(early.startMs).toISOString()
    return {
      code: 'CERTIFICATE_NOT_YET_VALID',
      text: `a certificate in ${early.path} is valid from ${start}`,
    }
  }
  const [first] = validities.filter(({ warningMs }) => nowMs >= warningMs).sort(byEnd)
  if (first === undefined) return undefined
  const isExpired = nowMs >= first.endMs
  const end = `${isExpired ? 'expired' : 'expires'} at ${new Date(first.endMs).toISOString()}`
  const code = isExpired ? 'CERTIFICATE_EXPIRED' : 'CERTIFICATE_EXPIRING'
  return { code, text: `a certificate in ${first.path} ${end}` }
}
