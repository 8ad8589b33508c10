import { defaultInstanceName } from '../instance/client-id.ts'
import { ClientInstance } from '../instance/client-instance.ts'
import type { ClientConfig } from '../instance/client-options.ts'
import { TraceDispatcher } from '../trace/trace-dispatcher.ts'
import { TRACE_BYTES_MAX, type TraceMessage } from '../trace/trace-packing.ts'
import { messageIdsOf } from './message-ids.ts'
import { prepareMessage } from './outgoing-message.ts'
import { parseProducerOptions } from './producer-options.ts'
import { SendPipeline } from './send-pipeline.ts'

/** The client whose traces are sent. */
export interface TraceOwner {
  readonly group: string
  readonly type: 'PRODUCE' | 'CONSUME'
}

/** Java: TraceConstants.GROUP_NAME_PREFIX, TRACE_INSTANCE_NAME. */
const GROUP_PREFIX = '_INNER_TRACE_PRODUCER'
const INSTANCE_NAME = 'PID_CLIENT_INNER_TRACE_PRODUCER'
/** So much of the owner's group fits into a name of 120 characters. */
const OWNER_CHARACTERS_MAX = 80
const SEND_TIMEOUT_MS = 5_000

let dispatcherCount = 0

/** Opens the dispatcher of a client's traces, which has connections of its own. */
export function openTrace(owner: TraceOwner, client: ClientConfig): TraceDispatcher {
  dispatcherCount += 1
  const name = owner.group.slice(0, OWNER_CHARACTERS_MAX)
  const { clientIp, credentials, logger, nameServers, namespaceV2, requestTimeoutMs, tls } = client
  const topic = client.customizedTraceTopic
  const config = parseProducerOptions({
    nameServers,
    credentials,
    tls,
    clientIp,
    logger,
    namespaceV2,
    requestTimeoutMs,
    instanceName: `${INSTANCE_NAME}_${defaultInstanceName()}`,
    group: `${GROUP_PREFIX}-${name}-${owner.type}-${dispatcherCount}`,
    sendTimeoutMs: SEND_TIMEOUT_MS,
    messageBytesMax: TRACE_BYTES_MAX,
  })
  const instance = new ClientInstance(config, {
    producerGroups: [config.group],
    isBackground: true,
  })
  const ids = messageIdsOf(clientIp)
  const pipeline = new SendPipeline(instance, config)
  const send = async ({ body, keys }: TraceMessage): Promise<void> => {
    const outgoing = prepareMessage({ topic, body, keys }, undefined, ids, config)
    await pipeline.send(outgoing, { timeoutMs: SEND_TIMEOUT_MS, acceptsAnyStatus: true })
  }
  return new TraceDispatcher({ topic, instance, send, logger })
}
