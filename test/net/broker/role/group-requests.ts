/** Raw requests to the members of an elected group. */
import { encodeProperties } from '../../../../engine/format/properties-codec.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import type { Fields } from '../../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

/** With this, every acknowledgement waits for all slaves, however busy the machine is. */
export const KEEPS_SLAVES = ['haMaxTimeSlaveNotCatchup=60000']

/** Three members, unless its start names others. */
export class Trio extends BrokerGroup {
  /** Sends a request to the master, and expects a success. */
  async demand(code: number, fields: Fields, body?: Buffer, name = this.master) {
    let response!: RemotingCommand
    // A master lists a slave a moment before that slave forwards requests.
    await until(async () => {
      response = await this.ask(name, code, fields, body)
      return response.remark?.includes('has no master at present') !== true
    })
    if (response.code !== 0) throw new Error(`${response.code}: ${response.remark}`)
    return response
  }

  send(topic: string, body: string, properties: Record<string, string> = {}, fields: Fields = {}) {
    const i = encodeProperties(new Map(Object.entries(properties))).toString()
    const all = sendFields(topic, { i, ...fields })
    return this.demand(RequestCode.SEND_MESSAGE_V2, all, Buffer.from(body))
  }

  /** The bodies in queue 0, once the master has confirmed its whole log. */
  async read(topic: string): Promise<string[]> {
    const { store } = this.broker()
    const end = store.maxQueueOffset(topic, 0)
    await store.progress.whenBuilt(store.log.appendedOffset)
    const bodies: string[] = []
    const first = store.minQueueOffset(topic, 0)
    while (first + bodies.length < end) {
      const fields = pullFields(topic, {
        consumerGroup: 'anybody',
        queueOffset: first + bodies.length,
      })
      const { body } = await this.demand(RequestCode.PULL_MESSAGE, fields)
      bodies.push(...Array.from(messagesIn(body), (message) => message.body.toString()))
    }
    return bodies
  }

  /** The offset of a group in queue 0; undefined without one. */
  async offsetOf(consumerGroup: string, topic: string, name = this.master) {
    const fields = { consumerGroup, topic, queueId: 0, setZeroIfNotFound: false }
    const { extFields } = await this.ask(name, RequestCode.QUERY_CONSUMER_OFFSET, fields)
    return extFields.has('offset') ? Number(extFields.get('offset')) : undefined
  }

  async commit(consumerGroup: string, topic: string, commitOffset: number, name = this.master) {
    await this.demand(
      RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
      { group: consumerGroup },
      undefined,
      name,
    )
    const fields = { consumerGroup, topic, queueId: 0, commitOffset }
    await this.demand(RequestCode.UPDATE_CONSUMER_OFFSET, fields, undefined, name)
  }
}
