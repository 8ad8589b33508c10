/** Reads a workload in the YAML format of the OpenMessaging Benchmark (OMB). */
import { randomFillSync } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { parse } from 'yaml'
import { I64_BYTES, MIB } from '../../../../engine/base/units.ts'
import { decodeText } from '../../../protocol/text-encoding.ts'
import { LoadError } from '../../load/errors.ts'
import { PAYLOAD_BYTES_MAX, readPayload } from '../../load/mix/mix-options.ts'

interface NumberKey {
  readonly min: number
  /** @default no limit */
  readonly max?: number
  /** @default the key is required */
  readonly otherwise?: number
  /** @default false */
  readonly isFraction?: boolean
}

/** The numeric keys, by OMB's names. */
const NUMBER_KEYS = {
  topics: { min: 1, max: 100_000 },
  partitionsPerTopic: { min: 1, max: 100_000 },
  messageSize: { min: I64_BYTES, max: PAYLOAD_BYTES_MAX },
  randomBytesRatio: { min: 0, max: 1, otherwise: 0, isFraction: true },
  randomizedPayloadPoolSize: { min: 0, otherwise: 1 },
  subscriptionsPerTopic: { min: 0, max: 1000, otherwise: 0 },
  consumerPerSubscription: { min: 0, otherwise: 1 },
  producersPerTopic: { min: 1, otherwise: 1 },
  producerRate: { min: 0, otherwise: 0 },
  consumerBacklogSizeGB: { min: 0, otherwise: 0, isFraction: true },
  backlogDrainRatio: { min: 0, max: 1, otherwise: 1, isFraction: true },
  testDurationMinutes: { min: 0, isFraction: true },
  warmupDurationMinutes: { min: 0, otherwise: 1, isFraction: true },
} as const satisfies Record<string, NumberKey>
const OTHER_KEYS = ['name', 'keyDistributor', 'payloadFile', 'useRandomizedPayloads']
const KEY_DISTRIBUTORS = ['NO_KEY', 'KEY_ROUND_ROBIN', 'RANDOM_NANO']
/** A load generator prepares no more than this. */
const POOL_BYTES_MAX = 16 * MIB
const POOL_COUNT_MAX = 4096

type Numbers = { readonly [Key in keyof typeof NUMBER_KEYS]: number }
type Fields = Readonly<Record<string, unknown>>

export interface Workload extends Numbers {
  readonly name: string
  /** Whether each message has a key. As with OMB's driver, it does not choose the queue. */
  readonly isKeyed: boolean
  readonly payloads: readonly Buffer[]
  /** Where the run differs from the file. */
  readonly warnings: readonly string[]
}

/** @throws {LoadError} `LOAD_WORKLOAD_INVALID`, `LOAD_PAYLOAD_INVALID` */
export function readWorkload(path: string): Workload {
  const fields = readFields(path)
  const entries = Object.entries(NUMBER_KEYS).map(([key, rule]) => {
    return [key, numberOf(path, key, fields[key], rule)]
  })
  const numbers = Object.fromEntries(entries) as Numbers
  const { name, keyDistributor, useRandomizedPayloads } = fields
  const distributor = keyDistributor ?? 'NO_KEY'
  if (!KEY_DISTRIBUTORS.some((known) => known === distributor)) {
    throw invalid(path, `keyDistributor must be one of ${KEY_DISTRIBUTORS.join(', ')}`)
  }
  if (typeof (useRandomizedPayloads ?? false) !== 'boolean') {
    throw invalid(path, 'useRandomizedPayloads must be true or false')
  }
  const { consumerBacklogSizeGB, producerRate, subscriptionsPerTopic } = numbers
  if (consumerBacklogSizeGB > 0 && (producerRate === 0 || subscriptionsPerTopic === 0)) {
    throw invalid(path, 'consumerBacklogSizeGB needs a producerRate and a subscription')
  }
  const warnings = Object.keys(fields)
    .filter((key) => !Object.hasOwn(NUMBER_KEYS, key) && !OTHER_KEYS.includes(key))
    .map((key) => `The workload key ${key} is not supported and was ignored.`)
  const payloads =
    useRandomizedPayloads === true
      ? randomPayloads(numbers)
      : [filePayload(path, fields['payloadFile'], numbers.messageSize, warnings)]
  return {
    ...numbers,
    name: typeof name === 'string' ? name : basename(path),
    isKeyed: distributor !== 'NO_KEY',
    payloads,
    warnings,
  }
}

function readFields(path: string): Fields {
  let document: unknown
  try {
    // Some of OMB's files repeat a key; its parser takes the last value.
    document = parse(decodeText(readFileSync(path)), { uniqueKeys: false })
  } catch (cause) {
    throw new LoadError('LOAD_WORKLOAD_INVALID', `cannot read the workload ${path}`, { cause })
  }
  const isMapping = typeof document === 'object' && document !== null && !Array.isArray(document)
  if (!isMapping) throw invalid(path, 'a workload must be a mapping of keys to values')
  return document as Fields
}

function numberOf(path: string, key: string, given: unknown, rule: NumberKey): number {
  const { min, max = Number.MAX_SAFE_INTEGER, otherwise, isFraction = false } = rule
  // YAML 1.1, which OMB reads, allows 100_000.
  const isDigits = typeof given === 'string' && /^\d[\d_]*$/.test(given)
  const value = isDigits ? Number(given.replaceAll('_', '')) : (given ?? otherwise)
  if (value === undefined) throw invalid(path, `${key} is missing`)
  const isInRange = typeof value === 'number' && value >= min && value <= max
  if (isInRange && (isFraction || Number.isInteger(value))) return value
  const range = rule.max === undefined ? `from ${min}` : `from ${min} to ${max}`
  const kind = isFraction ? 'a number' : 'an integer'
  throw invalid(path, `${key} must be ${kind} ${range}, not ${JSON.stringify(given)}`)
}

/** Bodies with random bytes, followed by zeros. */
function randomPayloads(numbers: Numbers): Buffer[] {
  const { messageSize, randomBytesRatio, randomizedPayloadPoolSize: poolSize } = numbers
  const length = Math.max(1, Math.min(poolSize, POOL_COUNT_MAX, POOL_BYTES_MAX / messageSize))
  const randomBytes = Math.floor(messageSize * randomBytesRatio)
  return Array.from({ length }, () => randomFillSync(Buffer.alloc(messageSize), 0, randomBytes))
}

/** OMB's files name their payload from the root of its repository, the folder above their own. */
function filePayload(path: string, name: unknown, size: number, warnings: string[]): Buffer {
  const random = (): Buffer => randomFillSync(Buffer.alloc(size))
  if (name === undefined || name === null) return random()
  if (typeof name !== 'string') throw invalid(path, 'payloadFile must be a path')
  const folders = ['.', dirname(path), resolve(dirname(path), '..')]
  const found = folders.map((folder) => resolve(folder, name)).find((file) => existsSync(file))
  if (found === undefined) {
    warnings.push(`The payload file ${name} was not found: the bodies are ${size} random bytes.`)
    return random()
  }
  const payload = readPayload(found)
  if (payload.length === size) return payload
  throw invalid(path, `messageSize is ${size}, but ${name} has ${payload.length} bytes`)
}

function invalid(path: string, problem: string): LoadError {
  return new LoadError('LOAD_WORKLOAD_INVALID', `${path}: ${problem}`)
}
