/**
 * Finds the queues of a topic on all brokers, by asking the name servers
 * (TopicRouteInfoManager.getTopicSubscribeInfo).
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn, performance } from '../../../engine/base/real-timers.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import type { MessageQueue } from '../../protocol/message-queue.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetRouteInfoRequestHeader, TopicRouteData } from '../../protocol/topic-route.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import { isReadablePermission } from '../topics/permission.ts'

const ROUTE_TIMEOUT_MS = 3_000
/** Callers that get more queues take turns, or many of them would stall the event loop. */
const AT_ONCE_COUNT_MAX = 256
/** How often the first name server is tried while another one is asked instead. */
const PROBE_MS = 10_000

export interface TopicQueuesParts {
  readonly nameServers: ServerList
  readonly client: Pick<RemotingClient, 'invoke'>
  readonly logger: Logger
}

export class TopicQueues {
  readonly #parts: TopicQueuesParts
  /** The last answers of the name servers, for the time when none answers. */
  readonly #known = new Map<string, TopicRouteData>()
  readonly #turns = new SerialTasks()
  readonly #hasDownShards: boolean
  readonly #log: LimitedLogger
  /** The name server that is asked first: one that hangs would delay every route. */
  #responder: string | undefined
  /** By `performance.now()`. */
  #probeAtMs = 0

  constructor(parts: TopicQueuesParts, { hasDownShards = false } = {}) {
    this.#hasDownShards = hasDownShards
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  /** The readable queues; undefined when no broker has the topic. */
  async find(topic: string): Promise<readonly MessageQueue[] | undefined> {
    const route = await this.route(topic)
    const count = route?.queueDatas.reduce((sum, { readQueueNums }) => sum + readQueueNums, 0) ?? 0
    if (count > AT_ONCE_COUNT_MAX) await this.#turns.run(nextTurn)
    return route?.queueDatas
      .filter(({ perm }) => isReadablePermission(perm))
      .flatMap(({ brokerName, readQueueNums }) =>
        Array.from({ length: readQueueNums }, (_, queueId) => ({ brokerName, queueId, topic })),
      )
  }

  /**
   * The brokers with their queues; undefined when no broker has the topic.
   * @param timeoutMs for each name server
   */
  async route(topic: string, timeoutMs = ROUTE_TIMEOUT_MS): Promise<TopicRouteData | undefined> {
    const { addresses } = this.#parts.nameServers
    const first = Math.max(0, addresses.indexOf(this.#responder ?? ''))
    if (first > 0) void this.#probe(addresses[0]!, topic)
    for (const address of [...addresses.slice(first), ...addresses.slice(0, first)]) {
      try {
        const route = await this.#ask(address, topic, timeoutMs)
        if (address !== addresses[first]) {
          this.#responder = address
          this.#probeAtMs = performance.now() + PROBE_MS
        }
        if (route === undefined) this.#known.delete(topic)
        else this.#known.set(topic, route)
        return route
      } catch (error) {
        // Ask the next name server.
        this.#warn(address, topic, error)
      }
    }
    return this.#known.get(topic)
  }

  /** Returns to the first name server, so that all brokers take their routes from the same one. */
  async #probe(address: string, topic: string): Promise<void> {
    if (performance.now() < this.#probeAtMs) return
    this.#probeAtMs = performance.now() + PROBE_MS
    try {
      // One that has just started does not know the topic until its brokers have registered.
      const isKnown = (await this.#ask(address, topic, ROUTE_TIMEOUT_MS)) !== undefined
      if (isKnown || !this.#known.has(topic)) this.#responder = address
    } catch (error) {
      this.#warn(address, topic, error)
    }
  }

  #warn(address: string, topic: string, error: unknown): void {
    this.#log.warn(address, `no route of ${topic} from ${address}: ${describeError(error)}`)
  }

  async #ask(
    address: string,
    topic: string,
    timeoutMs: number,
  ): Promise<TopicRouteData | undefined> {
    const header = { topic, acceptStandardJsonOnly: true, registeredOnly: !this.#hasDownShards }
    const extFields = encodeHeaderFields(GetRouteInfoRequestHeader, header)
    const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { extFields })
    const answer = await this.#parts.client.invoke(address, request, timeoutMs)
    if (answer.code === ResponseCode.TOPIC_NOT_EXIST) return undefined
    if (answer.code !== ResponseCode.SUCCESS) throw new Error(answer.remark ?? `${answer.code}`)
    return decodeBody(TopicRouteData, answer.body)
  }
}
