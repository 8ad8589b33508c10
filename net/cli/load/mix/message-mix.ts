/**
 * The messages of a load. Drawing a message costs more than a broker needs to store it, so a load
 * draws some thousand before it starts and sends them again and again, each time with new keys.
 */
import { KIB } from '../../../../engine/base/units.ts'
import { PropertyName } from '../../../../engine/format/message-const.ts'
import { propertiesToString } from '../../../../engine/format/properties-codec.ts'
import { Draws } from './draws.ts'
import { keysText } from './key-serials.ts'
import { OrderBodies, spreadSizes } from './message-bodies.ts'
import { DEFAULT_SEED, type MixName } from './mix-names.ts'
import { KEY_COUNTS, KEY_PREFIXES, PROPERTIES, PROPERTY_COUNTS, STREAMS } from './shop-traffic.ts'

export interface MixShape {
  readonly name: MixName
  readonly seed: number
  /** Mean size of the bodies. */
  readonly bodyBytes: number
  /** The body of every message, or bodies to use in turn. @default bodies of the mix */
  readonly payload?: Buffer | readonly Buffer[] | undefined
  /** Whether each message of the minimal mix has a key. @default false */
  readonly isKeyed?: boolean
  /** Messages in each request. */
  readonly batchCount: number
}

/** A message, or a batch. */
export interface MixRequest {
  /** Index in {@link topicSuffixesOf}. */
  readonly topicIndex: number
  readonly producerGroup: string
  readonly messages: readonly MixMessage[]
}

export interface MixMessage {
  readonly tag: string | undefined
  /** A serial number completes each key, see key-serials.ts. */
  readonly keyPrefixes: readonly string[]
  readonly properties: ReadonlyMap<string, string>
  readonly body: Buffer
}

type MessageHead = Omit<MixMessage, 'body'>
type RequestHead = Omit<MixRequest, 'messages'> & { readonly messages: readonly MessageHead[] }

/** Each has dozens of branches that depend on its bytes: too many for a CPU to learn them all. */
const MESSAGE_COUNT = 4096
/** Large messages are fewer. Their cost is that of their bodies. */
const BODIES_BYTES_MAX = 4 * KIB * MESSAGE_COUNT
const FIXED_PROPERTY_NAMES = ['tenantId', 'channel', 'traceparent']
const FIXED_VALUE_DIGITS = 12
const FIXED_TAG_COUNT = 5

/** The mix of the comparisons and profiles, which is the default of `agena bench`. */
export function realisticMix(bodyBytes: number, batchCount = 1): MixShape {
  return { name: 'realistic', seed: DEFAULT_SEED, bodyBytes, batchCount }
}

/** The endings of the names of a mix's own topics. */
export function topicSuffixesOf(name: MixName): readonly string[] {
  if (name === 'minimal') return ['']
  return STREAMS.map(([, stream], index) =>
    name === 'fixed' ? `-fix${index}` : stream.topicSuffix,
  )
}

/** Draws the requests of a load. Their number is a multiple of `queueCount`. */
export function drawRequests(shape: MixShape, queueCount: number): MixRequest[] {
  const { bodyBytes, batchCount } = shape
  const messageCount = Math.min(MESSAGE_COUNT, BODIES_BYTES_MAX / bodyBytes)
  const count = queueCount * Math.ceil(messageCount / batchCount / queueCount)
  const draws = new Draws(shape.seed)
  const heads = drawHeads(draws, shape, count)
  const bodies = drawBodies(draws, shape, count * batchCount)
  return heads.map((request, index) => ({
    ...request,
    messages: request.messages.map(({ tag, keyPrefixes, properties }, at) => {
      return { tag, keyPrefixes, properties, body: bodies[index * batchCount + at]! }
    }),
  }))
}

function drawHeads(draws: Draws, shape: MixShape, count: number): RequestHead[] {
  const { name, batchCount, isKeyed = false } = shape
  if (name === 'minimal') {
    const message = { tag: 'TagA', keyPrefixes: isKeyed ? ['key-'] : [], properties: new Map() }
    const { producerGroup } = STREAMS[0]![1]
    return Array(count).fill({
      topicIndex: 0,
      producerGroup,
      messages: Array(batchCount).fill(message),
    })
  }
  const realistic = Array.from({ length: count }, () => realisticHead(draws, batchCount))
  return name === 'fixed' ? fixedHeads(draws, realistic) : realistic
}

function realisticHead(draws: Draws, batchCount: number): RequestHead {
  const topicIndex = draws.weightedIndex(STREAMS)
  const { producerGroup, tags } = STREAMS[topicIndex]![1]
  const messages = Array.from({ length: batchCount }, (): MessageHead => {
    const keys = draws.several(KEY_PREFIXES, draws.weighted(KEY_COUNTS))
    const properties = draws.several(PROPERTIES, draws.weighted(PROPERTY_COUNTS))
    return {
      tag: draws.weighted(tags),
      keyPrefixes: keys.map((drawPrefix) => drawPrefix(draws)),
      properties: new Map(properties.map(([name, drawValue]) => [name, drawValue(draws)])),
    }
  })
  return { topicIndex, producerGroup, messages }
}

/** The same requests with values of the mean widths. The last property makes up the rest. */
function fixedHeads(draws: Draws, realistic: readonly RequestHead[]): RequestHead[] {
  const messages = realistic.flatMap((request) => request.messages)
  const groupBytes = meanBytes(realistic.map(({ producerGroup }) => producerGroup))
  const tagBytes = meanBytes(messages.flatMap(({ tag }) => tag ?? []))
  const prefixBytes = meanBytes(messages.flatMap(({ keyPrefixes }) => keyPrefixes))
  const drawMessage = (lastDigits: number): MessageHead => ({
    tag: `Tag${draws.between(1, FIXED_TAG_COUNT)}`.padEnd(tagBytes, '_'),
    keyPrefixes: [draws.digits(prefixBytes)],
    properties: new Map(
      FIXED_PROPERTY_NAMES.map((name, index, { length }) => {
        return [name, draws.hex(index === length - 1 ? lastDigits : FIXED_VALUE_DIGITS)]
      }),
    ),
  })
  const isBatch = messages.length > realistic.length
  const sizeOf = (heads: readonly MessageHead[]): number =>
    meanBytes(heads.map((head) => wireText(head, isBatch)))
  const restBytes = Math.max(1, sizeOf(messages) - sizeOf([drawMessage(0)]))
  return realistic.map(({ topicIndex, producerGroup, messages: own }) => ({
    topicIndex,
    producerGroup: producerGroup.slice(0, groupBytes).padEnd(groupBytes, '_'),
    messages: own.map(() => drawMessage(restBytes)),
  }))
}

/** The part of a message's properties that the mix determines. Only a header escapes it. */
function wireText({ tag, keyPrefixes, properties }: MessageHead, isBatch: boolean): string {
  const all = new Map(properties)
  if (tag !== undefined) all.set(PropertyName.TAGS, tag)
  if (keyPrefixes.length > 0) all.set(PropertyName.KEYS, keysText(keyPrefixes, '0'))
  return isBatch ? propertiesToString(all) : JSON.stringify(propertiesToString(all))
}

function meanBytes(texts: readonly string[]): number {
  return Math.round(Buffer.byteLength(texts.join('')) / Math.max(1, texts.length))
}

function drawBodies(draws: Draws, shape: MixShape, count: number): Buffer[] {
  const { name, bodyBytes, batchCount, payload } = shape
  if (payload !== undefined) {
    const pool = [payload].flat()
    return Array.from({ length: count }, (_, index) => pool[index % pool.length]!)
  }
  if (name === 'minimal') return Array(count).fill(Buffer.alloc(bodyBytes, 'x'))
  const bodies = new OrderBodies(draws, name === 'fixed' ? 'ascii' : 'any')
  if (name === 'fixed') return Array.from({ length: count }, () => bodies.create(bodyBytes))
  const sizes = spreadSizes(draws, count, { meanBytes: bodyBytes, batchCount })
  return sizes.map((size) => bodies.create(size))
}
