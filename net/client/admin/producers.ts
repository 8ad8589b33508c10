import {
  type ClientConnection,
  GetProducerConnectionListRequestHeader,
  ProducerConnection,
} from '../../protocol/connections.ts'
import { ProducerTableInfo } from '../../protocol/group-query.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { requestFields } from '../instance/request-content.ts'
import type { AdminCalls, BrokerTarget } from './admin-calls.ts'
import { brokersOfTopic } from './topic-brokers.ts'

/** Connected producers. Every method may fail as any request. */
export class ProducerAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** All producers that are connected to a broker, by group. */
  async all(broker: BrokerTarget): Promise<ProducerTableInfo['data']> {
    const code = RequestCode.GET_ALL_PRODUCER_INFO
    return (await this.#calls.brokerBody(broker, code, ProducerTableInfo)).data
  }

  /** The producers of one group that are connected to the brokers of a topic. */
  async connections(group: string, topic: string): Promise<readonly ClientConnection[]> {
    const header = { producerGroup: group }
    const extFields = requestFields(GetProducerConnectionListRequestHeader, header)
    const code = RequestCode.GET_PRODUCER_CONNECTION_LIST
    const clients = new Map<string, ClientConnection>()
    const refusals: unknown[] = []
    for (const broker of await brokersOfTopic(this.#calls, topic)) {
      try {
        const list = await this.#calls.brokerBody(broker, code, ProducerConnection, { extFields })
        for (const client of list.connectionSet) clients.set(client.clientId, client)
      } catch (error) {
        // A broker refuses when it does not know the group.
        refusals.push(error)
      }
    }
    if (clients.size === 0 && refusals.length > 0) throw refusals[0]
    return [...clients.values()]
  }
}
