import type { Socket } from 'node:net'
import { readInt32 } from '../../../engine/format/big-endian.ts'
import { BLANK_MAGIC, MAGIC_AT, RECORD_MIN_BYTES } from '../../../engine/format/record-format.ts'
import { SLAVE_SOCKET_FIELD } from '../../protocol/exchange-ha-info.ts'
import { HaStatus } from '../../protocol/ha-status.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { parseJavaProperties, propertiesToMap } from '../../protocol/java-properties.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { KVTable } from '../../protocol/runtime-info.ts'
import { ViewMessageRequestHeader } from '../../protocol/view-message.ts'
import { formatAddress, normaliseHost, parseAddress } from '../../remoting/address.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { MasterAddresses } from '../registration/registration-requests.ts'
import { ReplicationError } from './replication-error.ts'

const TIMEOUT_MS = 3_000
/** The second one is Java's for an offset at which no record starts. */
const NO_RECORD = /can not find message|IllegalArgumentException/

/** RocketMQ has no setting of this name. */
const OWN_KEY = 'slaveOf'

/** The part of the log that a master has. */
export interface LogRange {
  readonly startOffset: number
  readonly endOffset: number
}

/** The master is older than the request. */
export class UnknownRequest extends ReplicationError {}

/** The master of a slave: where it is, and what it answers. */
export class Master {
  readonly #config: Pick<BrokerConfig, 'slaveOf' | 'haMasterAddress'>
  readonly #client: RemotingClient
  #found: MasterAddresses = {}
  /** Whether the master of the last connection is an Agena broker. */
  isAgena = false

  constructor(config: Pick<BrokerConfig, 'slaveOf' | 'haMasterAddress'>, client: RemotingClient) {
    this.#config = config
    this.#client = client
  }

  /** Takes note of the addresses that a name server knows. An answer may have none. */
  note(found: MasterAddresses): void {
    if (found.masterAddr !== undefined && found.masterAddr !== '') this.#found = found
  }

  /**
   * `host:port` for clients.
   * @throws {ReplicationError} `REPLICATION_MASTER_UNKNOWN`
   */
  get address(): string {
    const address = this.#config.slaveOf || this.#found.masterAddr
    if (address !== undefined) return address
    const message = 'no name server knows a master for this slave yet (or set slaveOf)'
    throw new ReplicationError('REPLICATION_MASTER_UNKNOWN', message)
  }

  /**
   * `host:port` for slaves. A master that was only named by its ordinary address is asked for it.
   * @throws {ReplicationError} as {@link address} and {@link ask}
   */
  async replicationAddress(): Promise<string> {
    const { haMasterAddress, slaveOf } = this.#config
    const known = haMasterAddress || (slaveOf === '' ? this.#found.haServerAddr : undefined)
    if (known) return known
    const { host, port } = parseAddress(this.address)
    const settings = await this.settings()
    return formatAddress(host, Number(settings.get('haListenPort') ?? port + 1))
  }

  /**
   * The settings of the master, by RocketMQ's names.
   * @throws {ReplicationError} `REPLICATION_REFUSED` when it is a slave itself
   */
  async settings(): Promise<ReadonlyMap<string, string>> {
    const { body } = await this.ask(createRequest(RequestCode.GET_BROKER_CONFIG))
    const settings = propertiesToMap(parseJavaProperties(body.toString()))
    this.isAgena = settings.has(OWN_KEY)
    if (settings.get('brokerRole') !== 'SLAVE') return settings
    // A master that an election or a name server has named may not have changed its role yet.
    const why = this.#config.slaveOf === '' ? 'at present' : 'itself: name its master instead'
    throw new ReplicationError('REPLICATION_REFUSED', `${this.address} is a slave ${why}`)
  }

  /**
   * Authenticates a connection to the replication port. Only necessary when that port has another
   * address than the client port, because the master may then see another source address, too.
   */
  async authenticate(socket: Socket, replicationAddress: string): Promise<void> {
    const isSameHost = parseAddress(replicationAddress).host === parseAddress(this.address).host
    if (isSameHost || !this.isAgena) return
    const source = formatAddress(normaliseHost(socket.localAddress ?? ''), socket.localPort ?? 0)
    const extFields = new Map([[SLAVE_SOCKET_FIELD, source]])
    await this.ask(createRequest(RequestCode.EXCHANGE_BROKER_HA_INFO, { extFields }))
  }

  async logRange(): Promise<LogRange> {
    const { body } = await this.ask(createRequest(RequestCode.GET_BROKER_RUNTIME_INFO))
    const { table } = decodeBody(KVTable, body)
    const [start, end] = ['commitLogMinOffset', 'commitLogMaxOffset'].map((key) => {
      return Math.max(0, Number(table.get(key) ?? 0))
    }) as [number, number]
    return { startOffset: start, endOffset: end }
  }

  /** End of the master's log. Cheaper than {@link logRange}, except with RocketMQ 4. */
  async endOffset(): Promise<number> {
    const { code, body } = await this.invoke(createRequest(RequestCode.GET_BROKER_HA_STATUS))
    if (code === ResponseCode.SUCCESS) return decodeBody(HaStatus, body).masterCommitLogMaxOffset
    return (await this.logRange()).endOffset
  }

  /**
   * The record that starts at a physical offset; undefined when the master has none there. Java's
   * answers with any bytes that it has there.
   */
  async record(physicalOffset: number): Promise<Buffer | undefined> {
    const extFields = encodeHeaderFields(ViewMessageRequestHeader, {
      topic: undefined,
      offset: physicalOffset,
    })
    const request = createRequest(RequestCode.VIEW_MESSAGE_BY_ID, { extFields })
    const answer = await this.invoke(request)
    const { code, remark, body } = answer
    // After any other failure, nobody knows whether the logs differ.
    if (code === ResponseCode.SYSTEM_ERROR && NO_RECORD.test(remark ?? '')) return undefined
    if (code !== ResponseCode.SUCCESS) throw this.refusal(request, answer)
    const isRecord = body.length >= RECORD_MIN_BYTES && readInt32(body, MAGIC_AT) !== BLANK_MAGIC
    return isRecord ? body : undefined
  }

  /**
   * @throws {ReplicationError} `REPLICATION_MASTER_UNKNOWN`, `REPLICATION_REFUSED`
   * @throws {RemotingError}
   */
  async ask(request: RemotingCommand): Promise<RemotingCommand> {
    const answer = await this.invoke(request)
    if (answer.code === ResponseCode.SUCCESS) return answer
    throw this.refusal(request, answer)
  }

  /** @throws as {@link ask}, but not for the code of a response */
  async invoke(request: RemotingCommand): Promise<RemotingCommand> {
    return this.#client.invoke(this.address, request, TIMEOUT_MS)
  }

  /** The error for a response that is no success. */
  refusal(request: RemotingCommand, { code, remark }: RemotingCommand): ReplicationError {
    const reason = remark ?? `code ${code}`
    const message = `the master ${this.address} rejects request ${request.code}: ${reason}`
    const isUnknown = code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED
    return new (isUnknown ? UnknownRequest : ReplicationError)('REPLICATION_REFUSED', message)
  }
}
