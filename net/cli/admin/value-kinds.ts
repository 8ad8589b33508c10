/** Kinds of values that options of `agena admin` take. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { parseAddress } from '../../remoting/address.ts'
import { TIME_EXAMPLES, timeOf } from '../time-argument.ts'
import type { CompletedNames, ValueKind } from './subcommand.ts'
import { UsageError } from './usage-error.ts'

export const TEXT = textOf('text')
export const TOPIC = textOf('topic', 'topics')
export const GROUP = textOf('group', 'groups')
export const CLUSTER = textOf('cluster', 'clusters')
/** The name of a broker, which its replicas share. */
export const BROKER = textOf('broker', 'brokers')
/** A file or a folder. */
export const PATH = textOf('path', 'files')

/** The address of a broker. */
export const BROKER_ADDRESS: ValueKind<string> = {
  ...textOf('host:port', 'addresses'),
  read: checkedAddress,
}

/** The address of another server. */
export const ADDRESS: ValueKind<string> = { placeholder: 'host:port', read: checkedAddress }

/** Name servers, in any form that clients take. */
export const NAME_SERVERS: ValueKind<readonly string[]> = {
  placeholder: 'addresses',
  read: (given) => given.split(/[;,]/).flatMap((address) => address.trim() || []),
}

/** Several addresses, separated by `;`. */
export const ADDRESSES: ValueKind<readonly string[]> = {
  placeholder: 'addresses',
  read: (given) => given.split(';').map((address) => checkedAddress(address.trim())),
}

/** Several names, separated by commas. */
export const NAMES: ValueKind<readonly string[]> = {
  placeholder: 'a,b,…',
  read: (given) => given.split(',').map((name) => name.trim()),
}

/** Several numbers, separated by `;`. */
export const IDS: ValueKind<readonly number[]> = {
  placeholder: '1;2;…',
  read: (given) => {
    const ids = given.split(';').map((id) => id.trim())
    if (ids.every((id) => /^\d+$/.test(id))) return ids.map(Number)
    throw new UsageError('must be numbers such as 1;2')
  },
}

/** `true`, or anything else for false, as Java reads it. */
export const TRUE_OR_FALSE: ValueKind<boolean> = {
  placeholder: 'true|false',
  completes: ['true', 'false'],
  read: (given) => given.toLowerCase() === 'true',
}

/** A name that `TextDecoder` knows. */
export const CHARSET: ValueKind<string> = {
  placeholder: 'charset',
  completes: ['utf-8', 'gbk', 'latin1'],
  read: (name) => {
    try {
      return new TextDecoder(name).encoding
    } catch {
      throw new UsageError('must be a charset, such as utf-8 or gbk')
    }
  },
}

/** A time as it was given, and in ms since 1970. */
export interface GivenTime {
  readonly text: string
  readonly timestampMs: number
}

/** `now`, ms since 1970, a date with a time, or how long ago. */
export const TIME: ValueKind<GivenTime> = {
  placeholder: 'time',
  completes: ['now'],
  read: (text) => {
    const timestampMs = text === 'now' ? systemClock() : timeOf(text)
    if (timestampMs === undefined) throw new UsageError(`must be a time, such as ${TIME_EXAMPLES}`)
    return { text, timestampMs }
  },
}

/** An integer from `min` on. */
export function integer(min: number, placeholder = 'n'): ValueKind<number> {
  return {
    placeholder,
    read: (given) => {
      const value = Number(given)
      if (/^-?\d+$/.test(given) && Number.isSafeInteger(value) && value >= min) return value
      throw new UsageError(`must be an integer from ${min} on`)
    },
  }
}

/** A text that is usually one of these words; the server checks it. */
export function wordLike(...words: readonly string[]): ValueKind<string> {
  return { placeholder: words.join('|'), completes: words, read: (given) => given }
}

/** One of several words. */
export function oneOf<const W extends string>(...words: readonly W[]): ValueKind<W> {
  return {
    placeholder: words.join('|'),
    completes: words,
    read: (given) => {
      const found = words.find((word) => word === given)
      if (found !== undefined) return found
      throw new UsageError(`must be ${words.join(' or ')}`)
    },
  }
}

function textOf(placeholder: string, completes?: CompletedNames): ValueKind<string> {
  return { placeholder, read: (text) => text, ...(completes === undefined ? {} : { completes }) }
}

function checkedAddress(address: string): string {
  try {
    parseAddress(address)
  } catch {
    throw new UsageError('must be host:port')
  }
  return address
}
