/** The rows of POP, and of gRPC, whose consumers pop. */
import { BROKERS, type FilledTopics, type Row, sendLoad, sizeText } from './row.ts'
import { USUAL_SEND } from './send-rows.ts'

const BODY_BYTES = 128
const TOPIC_COUNT = 4
/** With single sends, RocketMQ would take longer to fill its topics than to be measured. */
const FILL_BATCH = 8
const POP_BATCH = 32
const COMMON = { size: sizeText(BODY_BYTES), contenders: BROKERS, run: 'usual' } as const

export const popRows: readonly Row[] = [popRow(), inFlightRow(), grpcSendRow(), grpcReceiveRow()]

/** Each round has a new group, which gets each message once. */
function filledTopics(messageCount: number): FilledTopics {
  const topic = 'Popped'
  const topicWords = ['--topic', topic, '--topics', String(TOPIC_COUNT), '--queues', '4']
  const shape = { ...USUAL_SEND, bodyBytes: BODY_BYTES, batch: FILL_BATCH, inFlight: 4 }
  const load = sendLoad(shape, [...topicWords, '--count', String(messageCount), '--warmup', '0s'])
  return { topic, topicCount: TOPIC_COUNT, fill: { load, topicWords, messageCount } }
}

/** It has brokers of its own, since RocketMQ merges the acks a minute later. */
function popRow(): Row {
  const { fill } = filledTopics(600_000)
  const loads = [{ benchmark: 'consume', words: [...fill.topicWords, '--pop'] }] as const
  return {
    ...COMMON,
    id: 'pop-128',
    title: 'pop, with one ack per message',
    level: 'read',
    inFlight: '16',
    batch: POP_BATCH,
    work: { kind: 'broker', fill, loads },
    store: 'pop',
    firstWarmUpShare: 1,
  }
}

/** A second round would reuse the memory of the first. */
function inFlightRow(): Row {
  return {
    ...COMMON,
    id: 'pop-1m',
    title: 'redelivery of popped messages',
    level: 'timed',
    inFlight: '1 M',
    batch: POP_BATCH,
    work: { kind: 'in flight', ...filledTopics(1_000_000) },
    contenders: ['Agena'],
    roundsMax: 1,
    store: 'in flight',
  }
}

function grpcSendRow(): Row {
  const { connections, inFlight } = USUAL_SEND
  return {
    ...COMMON,
    id: 'grpc-send',
    title: 'gRPC send',
    level: 'async',
    inFlight: String(connections * inFlight),
    batch: 1,
    work: { kind: 'grpc', call: 'send', bodyBytes: BODY_BYTES, connections, inFlight },
    store: 'grpc',
    firstWarmUpShare: 2,
  }
}

function grpcReceiveRow(): Row {
  const shape = { batch: POP_BATCH, connections: 16, inFlight: 1 }
  return {
    ...COMMON,
    id: 'grpc-receive',
    title: 'gRPC receive, with one ack per message',
    level: 'read',
    inFlight: String(shape.connections),
    batch: POP_BATCH,
    work: { kind: 'grpc', call: 'receive', ...shape, ...filledTopics(400_000) },
    store: 'grpc',
    firstWarmUpShare: 1.5,
  }
}
