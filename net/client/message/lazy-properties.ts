/**
 * Gives a message its `properties` as a getter. The message stays a plain object and the getter is
 * its own, so that a spread, a clone and a comparison see the same as with a field.
 */
import { inspect } from 'node:util'
import { ClientError } from './client-error.ts'
import type { ReceivedMessage } from './message.ts'

/** The properties of a record, and where they are in their response. */
export interface PropertiesPlace {
  readonly records: { propertiesAt(start: number, end: number): ReadonlyMap<string, string> }
  readonly start: number
  readonly end: number
  value: ReadonlyMap<string, string> | undefined
}

/** Lets a subclass add private fields to any object, which is much faster than a `WeakMap`. */
// oxlint-disable-next-line typescript/no-extraneous-class -- it replaces `this`
class Host {
  constructor(host: object) {
    return host
  }
}

class Marked extends Host {
  readonly #place: PropertiesPlace

  constructor(host: object, place: PropertiesPlace) {
    super(host)
    this.#place = place
  }

  /** Also for an object that inherits from a message, and for a proxy, by the mark of the body. */
  static placeOf(message: object | null): PropertiesPlace {
    for (let host = message; host !== null; host = Reflect.getPrototypeOf(host)) {
      if (#place in host) return host.#place
      const body: object = Object(Reflect.getOwnPropertyDescriptor(host, 'body')?.value)
      if (#place in body) return body.#place
    }
    throw new ClientError('CLIENT_MESSAGE_ILLEGAL', 'copy a message before its body is replaced')
  }
}

/** Shared by all messages: with functions of its own, each would be a slow dictionary. */
const PROPERTIES = {
  get(this: object) {
    const place = Marked.placeOf(this)
    place.value ??= place.records.propertiesAt(place.start, place.end)
    return place.value
  },
  set(this: object, value: unknown) {
    Object.defineProperty(this, 'properties', fieldOf(value))
  },
  enumerable: true,
  configurable: true,
}

/** `console.log` would print `[Getter/Setter]` for the properties. */
const INSPECT = { get: () => withValues, configurable: true }

function withValues(this: ReceivedMessage): object {
  return Reflect.defineProperty(this, 'properties', fieldOf(this.properties)) ? this : { ...this }
}

function fieldOf(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true }
}

/** Completes `fields` to a message. */
export function withLazyProperties(
  fields: Omit<ReceivedMessage, 'properties'>,
  place: PropertiesPlace,
): ReceivedMessage {
  new Marked(fields, place)
  new Marked(fields.body, place)
  Object.defineProperty(fields, 'properties', PROPERTIES)
  return Object.defineProperty(fields, inspect.custom, INSPECT) as ReceivedMessage
}
