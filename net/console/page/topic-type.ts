import { t } from '../text/translate.ts'

const TYPES = [
  'normal',
  'fifo',
  'delay',
  'transaction',
  'lite',
  'mixed',
  'priority',
  'unspecified',
] as const

/** The message type of a topic. A type that the console does not know keeps the broker's name. */
export function topicTypeText(type: string): string {
  const known = TYPES.find((name) => name === type.toLowerCase())
  return known === undefined ? type.toLowerCase() : t(known)
}
