/** Answers about messages, as the page gets them. This module has no code. */
import type { Sentence } from './answers.ts'

export interface MessageRow {
  /** `broker:queue:offset`. */
  readonly place: string
  readonly topic: string
  readonly messageId: string
  readonly storedMs: number
  readonly keys: readonly string[]
  readonly tags: string
  readonly bodyBytes: number
  /** Its beginning, or that of its bytes when it is no text. */
  readonly bodyStart: string
  /** How often it was delivered to a group before. */
  readonly retryCount: number
  readonly liteTopic?: string | undefined
  /** Of a dead letter: the topic it was sent to. */
  readonly originTopic: string
}

/** Messages, the newest first. */
export interface MessagePage {
  readonly messages: readonly MessageRow[]
  /** Where to go on; null at the end. */
  readonly next: string | null
  /** The search has looked at everything after this time. */
  readonly reachedMs: number | null
  /** Of a search by key: whether there may be more, because of a limit or a failed request. */
  readonly isPartial?: boolean
}

export interface MessageDetail extends MessageRow {
  readonly offsetMessageId: string
  /** Null unless the body is text in UTF-8. */
  readonly bodyText: string | null
  /** Whether the body is not UTF-8, and looks like text in GBK. */
  readonly isGbk?: boolean
  readonly bodyBase64: string
  readonly properties: Readonly<Record<string, string>>
  readonly events: readonly MessageEvent[]
  /** Groups that consume its topic. */
  readonly groups: readonly string[]
  /** Sends the same message from a terminal; null when its body is no text. */
  readonly command: string | null
}

/** Something that happened to a message, or will. */
export interface MessageEvent {
  /** Null when nobody knows the time. */
  readonly timeMs: number | null
  readonly says: Sentence
  readonly kind: 'done' | 'waits' | 'failed' | 'filtered' | 'skipped' | 'unknown'
}
