/**
 * Finds the queues of a topic on all brokers, by asking the name servers
 * (TopicRouteInfoManager.getTopicSubscribeInfo).
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { nextTurn } from '../../../engine/base/real-timers.ts'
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
    for (const address of [...addresses.slice(first), ...addresses.slice(0, first)]) {
      try {
        const route = await this.#ask(address, topic, timeoutMs)
        this.#responder = address
        if (route === undefined) this.#known.delete(topic)
        else this.#known.set(topic, route)
        return route
      } catch (error) {
        // Ask the next name server.
        this.#log.warn(address, `no route of ${topic} from ${address}: ${describeError(error)}`)
      }
    }
    return this.#known.get(topic)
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
