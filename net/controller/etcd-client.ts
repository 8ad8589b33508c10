/** The few requests of etcd's JSON gateway that the controller needs. Keys and values are texts. */
import type { SecureContext } from 'node:tls'
import { performance } from '../../engine/base/real-timers.ts'
import { ATTEMPT_MS_MAX, EtcdMembers } from './etcd-members.ts'
import { type EtcdCredentials, EtcdSession } from './etcd-session.ts'

/** Java's brokers wait for the controller for three seconds. */
const TOTAL_MS_MAX = 2_000
/** Well below the timeout of a health probe, which would count the name server as dead. */
const CHECK_MS_MAX = 800
/** A failover has one second, also when a member of etcd is lost together with the master. */
const READ_HEDGE_MS = 100

/** Credentials and TLS for an etcd cluster. */
export interface EtcdAccess {
  readonly credentials?: EtcdCredentials | undefined
  /** Returns the current CA and client certificate. @default the CAs of Node.js */
  readonly secureContext?: (() => SecureContext) | undefined
}

/** A key with its value. */
export interface EtcdEntry {
  readonly key: string
  readonly value: string
  /** The revision of the last write to this key. */
  readonly revision: string
}

interface RangeResponse {
  readonly kvs?: readonly {
    readonly key: string
    readonly value: string
    readonly mod_revision: string
  }[]
}

interface TransactionResponse {
  /** Missing for false. */
  readonly succeeded?: boolean
}

/** A client of an etcd cluster. */
export class EtcdClient {
  readonly #members: EtcdMembers
  readonly #session: EtcdSession

  /** @param urls such as `http://127.0.0.1:2379` */
  constructor(urls: readonly string[], { credentials, secureContext }: EtcdAccess = {}) {
    this.#members = new EtcdMembers(urls, secureContext)
    this.#session = new EtcdSession(this.#members, credentials)
  }

  /**
   * The entry of `key`.
   * @throws {ControllerError} `CONTROLLER_STORE_UNAVAILABLE`, `CONTROLLER_STORE_REJECTED`
   */
  async get(key: string): Promise<EtcdEntry | undefined> {
    const [entry] = await this.#range({ key: encoded(key) })
    return entry
  }

  /** All entries whose keys begin with `prefix`. @throws as {@link get} */
  list(prefix: string): Promise<readonly EtcdEntry[]> {
    return this.#range(rangeOf(prefix))
  }

  /**
   * Writes `value` if the key still has this revision, `0` for a missing key. False otherwise, and
   * also when an attempt whose response was lost had written it.
   * @throws as {@link get}: the value may be written or not
   */
  async putIf(key: string, value: string, revision: string): Promise<boolean> {
    const name = encoded(key)
    const response = await this.#session.post<TransactionResponse>({
      path: 'kv/txn',
      body: {
        compare: [{ key: name, target: 'MOD', result: 'EQUAL', mod_revision: revision }],
        success: [{ request_put: { key: name, value: encoded(value) } }],
      },
      // Not hedged: the loser of two concurrent attempts would report a conflict.
      hedgeMs: ATTEMPT_MS_MAX,
      deadlineMs: performance.now() + TOTAL_MS_MAX,
    })
    return response.succeeded === true
  }

  /**
   * Checks that keys with `prefix` can be read and written, by a transaction whose condition is
   * never true. It changes nothing, but needs a quorum, both permissions and free space.
   * @throws as {@link get}
   */
  async check(prefix: string): Promise<void> {
    const key = encoded(prefix)
    await this.#session.post({
      path: 'kv/txn',
      body: {
        compare: [{ key, target: 'VERSION', result: 'LESS', version: '0' }],
        success: [{ request_range: rangeOf(prefix) }, { request_put: { key } }],
      },
      hedgeMs: READ_HEDGE_MS,
      deadlineMs: performance.now() + CHECK_MS_MAX,
    })
  }

  /** Closes all connections. */
  close(): void {
    this.#members.close()
  }

  async #range(body: object): Promise<readonly EtcdEntry[]> {
    const { kvs = [] } = await this.#session.post<RangeResponse>({
      path: 'kv/range',
      body,
      hedgeMs: READ_HEDGE_MS,
      deadlineMs: performance.now() + TOTAL_MS_MAX,
    })
    return kvs.map(({ key, value, mod_revision: revision }) => ({
      key: decoded(key),
      value: decoded(value),
      revision,
    }))
  }
}

function encoded(text: string): string {
  return Buffer.from(text).toString('base64')
}

function decoded(text: string): string {
  return Buffer.from(text, 'base64').toString()
}

/** All keys that begin with `prefix`, which ends in an ASCII character. */
function rangeOf(prefix: string): object {
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)
  return { key: encoded(prefix), range_end: encoded(end) }
}
