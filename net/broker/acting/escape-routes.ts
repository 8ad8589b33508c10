import { performance } from '../../../engine/base/real-timers.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  GetRouteInfoRequestHeader,
  MASTER_ID,
  PERMISSION,
  TopicRouteData,
} from '../../protocol/topic-route.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const TIMEOUT_MS = 3_000
/** How long an answer of the name servers counts, in ms. */
const KNOWN_MS = 30_000
const UNKNOWN_MS = 1_000

export interface EscapeRoutesParts {
  readonly config: Pick<BrokerConfig, 'brokerName'>
  readonly nameServers: ServerList
  readonly client: Pick<RemotingClient, 'invoke'>
}

/** The master of another group that has a topic. */
export interface EscapeTarget {
  readonly brokerName: string
  readonly address: string
}

interface Entry {
  readonly targets: Promise<readonly EscapeTarget[]>
  untilMs: number
}

/** Finds masters of other groups that take messages of a topic (TopicRouteInfoManager). */
export class EscapeRoutes {
  readonly #parts: EscapeRoutesParts
  readonly #topics = new Map<string, Entry>()

  constructor(parts: EscapeRoutesParts) {
    this.#parts = parts
  }

  /** Empty when no other group has the topic, or no name server answers. */
  targets(topic: string): Promise<readonly EscapeTarget[]> {
    const known = this.#topics.get(topic)
    if (known !== undefined && performance.now() < known.untilMs) return known.targets
    const entry = { targets: this.#ask(topic), untilMs: Number.POSITIVE_INFINITY }
    this.#topics.set(topic, entry)
    void entry.targets.then(({ length }) => {
      entry.untilMs = performance.now() + (length > 0 ? KNOWN_MS : UNKNOWN_MS)
    })
    return entry.targets
  }

  /** Asks again for the next message of the topic, because a send has failed. */
  forget(topic: string): void {
    this.#topics.delete(topic)
  }

  async #ask(topic: string): Promise<readonly EscapeTarget[]> {
    const { nameServers, client } = this.#parts
    const extFields = encodeHeaderFields(GetRouteInfoRequestHeader, {
      topic,
      acceptStandardJsonOnly: true,
      registeredOnly: true,
    })
    const request = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { extFields })
    for (const address of nameServers.addresses) {
      try {
        const { code, body } = await client.invoke(address, request, TIMEOUT_MS)
        if (code === ResponseCode.SUCCESS) return this.#targetsIn(decodeBody(TopicRouteData, body))
      } catch {
        // The registration reports name servers that do not answer.
      }
    }
    return []
  }

  #targetsIn({ brokerDatas, queueDatas }: TopicRouteData): readonly EscapeTarget[] {
    return queueDatas.flatMap(({ brokerName, perm, writeQueueNums }) => {
      const isOther = brokerName !== this.#parts.config.brokerName
      const isOpen = isOther && (perm & PERMISSION.WRITE) !== 0 && writeQueueNums > 0
      const broker = brokerDatas.find((data) => data.brokerName === brokerName)
      const address = broker?.brokerAddrs.get(MASTER_ID)
      return isOpen && address !== undefined ? [{ brokerName, address }] : []
    })
  }
}
