import { decodeHeader } from '../../protocol/header-table.ts'
import { parseJavaProperties, propertiesToMap } from '../../protocol/java-properties.ts'
import {
  GetKVConfigResponseHeader,
  KVConfigKeyRequestHeader,
  PutKVConfigRequestHeader,
} from '../../protocol/kv-config.ts'
import {
  AddWritePermOfBrokerResponseHeader,
  WipeWritePermOfBrokerResponseHeader,
  WritePermOfBrokerRequestHeader,
} from '../../protocol/name-server-topic.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestFields, settingsBody } from '../instance/request-content.ts'
import { type AdminCalls, isRefusal, warningOf } from './admin-calls.ts'

/** A text that the name servers keep. */
export interface StoredText {
  /** Name of the table. */
  readonly namespace: string
  readonly key: string
  readonly value: string
}

/** Name servers. Each has its own settings and tables. Every method may fail as any request. */
export class NameServerAdmin {
  readonly #calls: AdminCalls

  /** @internal */
  constructor(calls: AdminCalls) {
    this.#calls = calls
  }

  /** The client's name servers as they are configured. */
  get addresses(): readonly string[] {
    return this.#calls.nameServers
  }

  /** The address of each name server, also of those behind a DNS name or an address server. */
  list(): Promise<readonly string[]> {
    return this.#calls.listNameServers()
  }

  /** The settings of the name server at `address`, by their names in `namesrv.conf`. */
  async config(address: string): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.#calls.nameServer(address, RequestCode.GET_NAMESRV_CONFIG)
    return propertiesToMap(parseJavaProperties(body.toString('utf8')))
  }

  /** Changes settings of the name server at `address`. Logs a warning if that does not last. */
  async updateConfig(address: string, settings: ReadonlyMap<string, string>): Promise<void> {
    this.#calls.warn(address, await this.changeConfig(address, settings))
  }

  /** @internal As {@link updateConfig}, but returns the warning. */
  async changeConfig(
    address: string,
    settings: ReadonlyMap<string, string>,
  ): Promise<string | undefined> {
    const body = settingsBody(settings)
    const code = RequestCode.UPDATE_NAMESRV_CONFIG
    return warningOf(await this.#calls.nameServer(address, code, { body }))
  }

  /** The text that the name servers keep under a key; undefined without one. */
  async value(namespace: string, key: string): Promise<string | undefined> {
    const extFields = requestFields(KVConfigKeyRequestHeader, { namespace, key })
    try {
      const answer = await this.#calls.anyNameServer(RequestCode.GET_KV_CONFIG, { extFields })
      return decodeHeader(GetKVConfigResponseHeader, answer.extFields).value
    } catch (error) {
      if (isRefusal(error, ResponseCode.QUERY_NOT_FOUND)) return undefined
      throw error
    }
  }

  /** Stores a text under a key on all name servers. */
  async putValue(entry: StoredText): Promise<void> {
    const extFields = requestFields(PutKVConfigRequestHeader, entry)
    await this.#calls.allNameServers(RequestCode.PUT_KV_CONFIG, { extFields })
  }

  /** Deletes the text under a key on all name servers. */
  async deleteValue(namespace: string, key: string): Promise<void> {
    const extFields = requestFields(KVConfigKeyRequestHeader, { namespace, key })
    await this.#calls.allNameServers(RequestCode.DELETE_KV_CONFIG, { extFields })
  }

  /**
   * Lets producers leave a broker: removes the permission to write from its topics in the name
   * server at `address`.
   * @returns the number of topics
   */
  async wipeWritePermission(address: string, brokerName: string): Promise<number> {
    const extFields = requestFields(WritePermOfBrokerRequestHeader, { brokerName })
    const code = RequestCode.WIPE_WRITE_PERM_OF_BROKER
    const answer = await this.#calls.nameServer(address, code, { extFields })
    return readAnswer(`name server ${address}`, () => {
      return decodeHeader(WipeWritePermOfBrokerResponseHeader, answer.extFields).wipeTopicCount
    })
  }

  /** Undoes {@link wipeWritePermission}. @returns the number of topics */
  async addWritePermission(address: string, brokerName: string): Promise<number> {
    const extFields = requestFields(WritePermOfBrokerRequestHeader, { brokerName })
    const code = RequestCode.ADD_WRITE_PERM_OF_BROKER
    const answer = await this.#calls.nameServer(address, code, { extFields })
    return readAnswer(`name server ${address}`, () => {
      return decodeHeader(AddWritePermOfBrokerResponseHeader, answer.extFields).addTopicCount
    })
  }
}
