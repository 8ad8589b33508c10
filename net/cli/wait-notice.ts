import { describeError } from '../../engine/base/errors.ts'
import { isLightName } from '../../engine/format/light-names.ts'
import { MISSING_TOPIC } from '../client/consumer/rebalancer.ts'
import {
  ClientError,
  type ConsumeFrom,
  type LitePullConsumer,
  type Logger,
} from '../client/index.ts'
import { credentialsAdvice } from './cluster-options.ts'
import { tlsAdvice } from './given-tls.ts'
import { printNote } from './terminal.ts'

interface Awaited {
  readonly namesrv: string
  readonly topic: string
  readonly group?: string
  readonly from: ConsumeFrom
}

/** The first notice comes after this number of polls without a message. */
const QUIET_POLLS = 2
/** The reason is checked again after this number of further polls. */
const QUIET_POLLS_MORE = 10

/** For a topic that was not found. */
export function lightAdvice(topic: string): string | undefined {
  if (!isLightName(topic)) return undefined
  return `a light queue has no route; agena admin printMsg -t '${topic}' -l TOPIC reads it`
}

/** Tells the user on standard error what a consumer waits for, whenever that changes. */
export class WaitNotice {
  /** For the consumers: drops repeated warnings, since every new one warns of the same. */
  readonly logger: Logger = {
    info: () => undefined,
    warn: (message) => this.#warn(message),
    error: (message) => this.#warn(message),
  }
  #warning = ''
  /** The first rejection by access control. Consumers only log it, and try again. */
  #rejection: string | undefined
  readonly #awaited: Awaited
  #said = ''
  #quietPollCount = 0
  #receivedCount = 0

  constructor(awaited: Awaited) {
    this.#awaited = awaited
  }

  /** Explains why a consumer cannot start, or finds no queues. */
  ofError(error: unknown): void {
    const { namesrv, topic } = this.#awaited
    const code = error instanceof ClientError ? error.code : undefined
    if (code === 'CLIENT_TOPIC_NOT_FOUND') {
      this.#say(`the topic ${topic}: ${lightAdvice(topic) ?? 'its first message creates it'}`)
    } else if (code === 'CLIENT_NAME_SERVER_UNREACHABLE') {
      const advice = tlsAdvice(error)
      this.#say(`a name server: none responds at ${namesrv}${advice ? `; ${advice}` : ''}`)
    } else this.#say(`a route to ${topic}: ${describeError(error)}`)
  }

  /** Only a wildcard group gets all lite topics, and a consumer cannot tell its kind. */
  ofLiteTopics(isAll: boolean): void {
    this.#say(this.#messages() + (isAll ? ", if it has lite.sub.wildcard: '*' needs that" : ''))
  }

  /**
   * Call it after each poll, with the number of its messages.
   * @throws {ClientError} `CLIENT_REQUEST_REFUSED` when access control has rejected the consumer
   */
  afterPoll(consumer: LitePullConsumer, messageCount: number): void {
    if (this.#rejection !== undefined)
      throw new ClientError('CLIENT_REQUEST_REFUSED', this.#rejection)
    this.#receivedCount += messageCount
    this.#quietPollCount = messageCount > 0 ? 0 : this.#quietPollCount + 1
    // Not awaited: messages may arrive while a name server does not answer.
    if (this.#quietPollCount % QUIET_POLLS_MORE === QUIET_POLLS) void this.#look(consumer)
  }

  async #look(consumer: LitePullConsumer): Promise<void> {
    const { group, topic } = this.#awaited
    try {
      await consumer.fetchQueues(topic)
      if (consumer.assigned.length > 0) this.#say(this.#messages())
      else this.#say(`a queue of ${topic}: other members of the group ${group} have them all`)
    } catch (error) {
      if (consumer.status === 'open') this.ofError(error)
    }
  }

  #messages(): string {
    const { from, group, topic } = this.#awaited
    if (this.#receivedCount > 0) return `more messages in ${topic}`
    if (group !== undefined) return `messages in ${topic} that the group ${group} has not had yet`
    if (from === 'last') return `new messages in ${topic}; --from first shows what is there`
    const since = from === 'first' ? '' : ` since ${from.toISOString()}`
    return `messages in ${topic}${since}`
  }

  #warn(message: string): void {
    // The notice of the wait names the topic.
    if (message.startsWith(MISSING_TOPIC)) return
    const advice = credentialsAdvice(message)
    if (advice !== undefined) this.#rejection ??= `${message}: ${advice}`
    if (this.#rejection !== undefined || message === this.#warning) return
    this.#warning = message
    const { group } = this.#awaited
    const isUnknown = [`group ${group} does not exist`, `for this group, ${group}`].some((text) =>
      message.includes(text),
    )
    const command = `agena admin updateSubGroup -c CLUSTER -g ${group}`
    const remedy = isUnknown ? `; if the group is new, create it with "${command}"` : ''
    printNote(`agena: ${message.trim().replace(/\s*\n\s*/g, ' ')}${remedy}`)
  }

  #say(what: string): void {
    if (what === this.#said) return
    this.#said = what
    printNote(`waiting for ${what}`)
  }
}
