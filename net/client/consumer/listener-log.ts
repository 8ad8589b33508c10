import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { isError } from '../../../engine/base/realms.ts'
import { describeGiven } from '../instance/given-values.ts'
import type { PulledMessage } from '../message/pulled-messages.ts'
import type { ListenerOutcome } from './listener-outcome.ts'
import type { ConsumeContext } from './push-options.ts'
import { TO_DEAD_LETTERS } from './retry-delays.ts'

/** Options of a {@link ListenerLog}. */
export interface ListenerLogOptions {
  /** Group without its namespace. */
  readonly group: string
  readonly isOrderly: boolean
  /** Whether messages are broadcast, and dropped instead of becoming dead letters. */
  readonly isBroadcast: boolean
  /** After so many deliveries more than the first, a message becomes a dead letter. */
  readonly reconsumeTimesMax: number
  readonly logger: Logger
}

/** Logs the messages that a listener fails to consume: which, why, and what happens to them. */
export class ListenerLog {
  readonly #options: ListenerLogOptions
  readonly #log: LimitedLogger

  constructor(options: ListenerLogOptions) {
    this.#options = options
    this.#log = new LimitedLogger(options.logger)
  }

  /** Logs a call with `messages` that ended with `outcome`. */
  note(
    messages: readonly PulledMessage[],
    context: ConsumeContext,
    outcome: ListenerOutcome,
  ): void {
    const fault = this.#faultOf(outcome)
    const dead = messages.filter((pulled) => this.#isLast(pulled, context))
    if (dead.length > 0) {
      const why =
        fault ?? `the listener returned ${'failed' in outcome ? 'it as failed' : "'later'"}`
      const end = this.#options.isBroadcast ? 'it is not delivered again' : 'now a dead letter'
      this.#log.warn(`dead ${topicOf(dead)}`, `${this.#nameOf(dead)}: ${why}; ${end}`)
    } else if (fault !== undefined) {
      const kind = `${outcome.kind} ${topicOf(messages)}`
      this.#log.warn(kind, `${this.#nameOf(messages)}: ${fault}; it is delivered again later`)
    }
  }

  /** The mistake of the listener; undefined when it returned `'later'` or the like. */
  #faultOf(outcome: ListenerOutcome): string | undefined {
    if (outcome.kind === 'failed') {
      return `the listener failed: ${describeError(outcome.error)}${placeOf(outcome.error)}`
    }
    if (outcome.kind !== 'nothing') return undefined
    const wanted = this.#options.isOrderly
      ? "'success', 'later', 'commit' or 'rollback'"
      : "'success' or 'later'"
    return `the listener returned ${describeGiven(outcome.returned)} instead of ${wanted}`
  }

  #isLast({ message }: PulledMessage, { delayLevel }: ConsumeContext): boolean {
    const { isOrderly, reconsumeTimesMax } = this.#options
    if (!isOrderly && delayLevel <= TO_DEAD_LETTERS) return true
    return message.reconsumeTimes >= reconsumeTimesMax
  }

  #nameOf(messages: readonly PulledMessage[]): string {
    const { messageId, reconsumeTimes } = messages[0]!.message
    const others = messages.length === 1 ? '' : ` and ${messages.length - 1} more`
    const which = `message ${messageId}${others} of ${topicOf(messages)}`
    return `${which}, group ${this.#options.group}, attempt ${reconsumeTimes + 1}`
  }
}

function topicOf(messages: readonly PulledMessage[]): string {
  return messages[0]!.message.topic
}

/** The place where an error was thrown, which is the first line of its stack. */
function placeOf(error: unknown): string {
  const line = isError(error) ? error.stack?.split('\n').find(isPlace) : undefined
  return line === undefined ? '' : ` (${line.trim()})`
}

function isPlace(line: string): boolean {
  return line.trimStart().startsWith('at ')
}
