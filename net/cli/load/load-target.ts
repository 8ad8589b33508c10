import { describeError } from '../../../engine/base/errors.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { tlsAdvice } from '../given-tls.ts'
import { BrokerControl } from './broker-control.ts'
import { LoadError } from './errors.ts'
import type { TopicNames } from './topic-names.ts'

/** Number of topics to create at the same time. */
const CREATED_AT_ONCE = 16
/** Number of queue offsets to request at the same time. */
const REQUESTED_AT_ONCE = 256

export interface Broker {
  readonly control: BrokerControl
  /** Empty when it does not show them to this user. */
  readonly settings: ReadonlyMap<string, string>
}

/** A broker, with the number of queues that every topic has there. */
export interface LoadTarget extends Broker {
  readonly brokerName: string
  readonly queueCount: number
}

/** A position in a queue of a broker. */
export interface QueuePosition {
  readonly topic: string
  readonly queueId: number
  readonly queueOffset: number
}

/** The brokers of a load. */
export interface BrokerRequest {
  /** `host:port` of a name server. */
  readonly namesrvAddress: string
  /** The only broker to use. @default all masters of the name server */
  readonly brokerAddress: string | undefined
}

/** The brokers and topics of a load. */
export interface TargetRequest extends BrokerRequest {
  readonly topics: TopicNames
  /** Queues of a new topic. */
  readonly queueCount: number
}

/**
 * Finds the brokers and creates missing topics.
 * @throws {LoadError} `LOAD_NO_BROKER`, `LOAD_REFUSED`
 */
export async function findTargets(
  client: RemotingClient,
  request: TargetRequest,
): Promise<LoadTarget[]> {
  const targets: LoadTarget[] = []
  for (const { control, settings } of await findBrokers(client, request)) {
    const queueCount = await ensureTopics(control, request)
    targets.push({ control, settings, queueCount, brokerName: settings.get('brokerName') ?? '' })
  }
  return targets
}

/**
 * Makes the first contact with the name server and the brokers. Only here can a lost connection
 * mean that the two sides disagree about TLS.
 * @throws {LoadError} `LOAD_NO_BROKER`, `LOAD_REFUSED`
 */
export async function findBrokers(
  client: RemotingClient,
  request: BrokerRequest,
): Promise<Broker[]> {
  const brokers: Broker[] = []
  try {
    for (const address of await brokerAddresses(client, request)) {
      const control = new BrokerControl(client, address)
      brokers.push({ control, settings: await control.settings() })
    }
  } catch (error) {
    const advice = tlsAdvice(error)
    if (advice === undefined || !(error instanceof RemotingError)) throw error
    throw new RemotingError(error.code, `${describeError(error)}: ${advice}`, { cause: error })
  }
  return brokers
}

/** The position after the newest message of each queue of `topics`. */
export async function queueEnds(
  { control, queueCount }: LoadTarget,
  topics: Iterable<string>,
): Promise<QueuePosition[]> {
  const queues = [...topics].flatMap((topic) => {
    return Array.from({ length: queueCount }, (_, queueId) => ({ topic, queueId }))
  })
  const ends: QueuePosition[] = []
  for (let index = 0; index < queues.length; index += REQUESTED_AT_ONCE) {
    const some = queues.slice(index, index + REQUESTED_AT_ONCE).map(async ({ topic, queueId }) => {
      return { topic, queueId, queueOffset: await control.maxOffset(topic, queueId) }
    })
    ends.push(...(await Promise.all(some)))
  }
  return ends
}

/** @throws {LoadError} `LOAD_NO_BROKER` */
export async function brokerAddresses(
  client: RemotingClient,
  request: BrokerRequest,
): Promise<string[]> {
  if (request.brokerAddress !== undefined) return [request.brokerAddress]
  const masters = await new BrokerControl(client, request.namesrvAddress).masters()
  if (masters.length === 0) {
    const message = `no broker is registered at the name server ${request.namesrvAddress}`
    throw new LoadError('LOAD_NO_BROKER', message)
  }
  return masters.map(({ brokerAddrs }) => brokerAddrs.get(MASTER_ID)!)
}

/** Creates missing topics; returns the number of queues of the topic with the fewest. */
export async function ensureTopics(
  control: BrokerControl,
  request: Pick<TargetRequest, 'topics' | 'queueCount'>,
): Promise<number> {
  const names = request.topics[Symbol.iterator]()
  let fewest = Number.POSITIVE_INFINITY
  const ensureOthers = async (): Promise<void> => {
    for (let next = names.next(); next.done !== true; next = names.next()) {
      fewest = Math.min(fewest, await ensureTopic(control, next.value, request.queueCount))
    }
  }
  await Promise.all(Array.from({ length: CREATED_AT_ONCE }, ensureOthers))
  return fewest
}

async function ensureTopic(
  control: BrokerControl,
  topic: string,
  queueCount: number,
): Promise<number> {
  const config = await control.topicConfig(topic)
  if (config !== undefined) return config.writeQueueNums
  await control.createTopic(topic, queueCount)
  return queueCount
}
