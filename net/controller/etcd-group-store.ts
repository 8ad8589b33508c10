import { decodeBody, encodeBody } from '../protocol/json-shape.ts'
import { type EtcdAccess, EtcdClient, type EtcdEntry } from './etcd-client.ts'
import { GroupState } from './group-state.ts'
import type { GroupStore, StoredGroup } from './group-store.ts'

/** Keeps each group in a key of etcd: `agena/CONTROLLERS/groups/BROKER NAME`. */
export class EtcdGroupStore implements GroupStore {
  readonly #client: EtcdClient
  readonly #prefix: string

  /**
   * @param addresses URLs of etcd
   * @param controllers name of the controllers that share these groups
   */
  constructor(addresses: readonly string[], controllers: string, access?: EtcdAccess) {
    this.#client = new EtcdClient(addresses, access)
    this.#prefix = `agena/${controllers}/groups/`
  }

  async read(brokerName: string): Promise<StoredGroup | undefined> {
    const entry = await this.#client.get(this.#prefix + brokerName)
    return entry === undefined ? undefined : groupOf(entry)
  }

  async readAll(): Promise<ReadonlyMap<string, StoredGroup>> {
    const entries = await this.#client.list(this.#prefix)
    return new Map(entries.map((entry) => [entry.key.slice(this.#prefix.length), groupOf(entry)]))
  }

  replace(brokerName: string, state: GroupState, revision: string): Promise<boolean> {
    const value = encodeBody(GroupState, state).toString()
    return this.#client.putIf(this.#prefix + brokerName, value, revision)
  }

  /** Resolves if groups can be read and written now. @throws as {@link read} */
  check(): Promise<void> {
    return this.#client.check(this.#prefix)
  }

  /** Closes all connections. */
  close(): void {
    this.#client.close()
  }
}

function groupOf({ value, revision }: EtcdEntry): StoredGroup {
  return { state: decodeBody(GroupState, Buffer.from(value)), revision }
}
