import { describeError } from '../../../engine/base/errors.ts'
import { decodeBody, type JsonShape } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { checkedText, checkedTexts, checkedTimeoutMs } from '../instance/arguments.ts'
import type { ClientInstance } from '../instance/client-instance.ts'
import { isInt32, numberOf } from '../instance/given-values.ts'
import { invalidOption, requireOptions } from '../instance/option-merge.ts'
import { isUnreachable, readAnswer, refusal } from '../instance/remote-failure.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'

/** A broker: its `host:port`, or an item of a list of brokers. */
export type BrokerTarget = string | BrokerAddress

/** The content of a request. */
export interface RequestContent {
  /** @default none */
  readonly extFields?: Map<string, string>
  /** @default empty */
  readonly body?: Buffer
  /** Request timeout, in milliseconds. @default 30000 */
  readonly timeoutMs?: number
}

/** Some requests read from the disk. */
const TIMEOUT_MS = 30_000
/** Codes of requests that only Agena's brokers know. */
const OWN_CODES = { first: 30_001, last: 39_999 }
/** Java's responses begin with this remark, and some keep it when they succeed. */
const UNSET_REMARK = 'not set any response code'
const NAME_OF_CODE: ReadonlyMap<number, string> = new Map(
  Object.entries(RequestCode).map(([name, code]) => [code, name]),
)

/**
 * Asks brokers, name servers and controllers on behalf of a person who operates them. Every method
 * throws a {@link ClientError} as any request does.
 */
export class AdminCalls {
  readonly #instance: ClientInstance

  constructor(instance: ClientInstance) {
    this.#instance = instance
  }

  /** The name servers as they are configured. */
  get nameServers(): readonly string[] {
    return this.#instance.config.nameServers
  }

  /** The address of each name server. */
  listNameServers(): Promise<readonly string[]> {
    return this.#instance.allNameServers()
  }

  /** Logs the warning of a server, if there is one. */
  warn(server: BrokerTarget, warning: string | undefined): void {
    if (warning !== undefined) this.#instance.config.logger.warn(`${addressOf(server)}: ${warning}`)
  }

  /** Asks one broker. */
  async broker(
    broker: BrokerTarget,
    code: RequestCode,
    content: RequestContent = {},
  ): Promise<RemotingCommand> {
    if (typeof broker === 'string') return this.server(`broker ${broker}`, broker, code, content)
    if (typeof broker?.address !== 'string') {
      throw invalidOption('broker', broker, 'host:port or an item of a list of brokers')
    }
    const { address, brokerName } = broker
    return this.server(`broker ${brokerName} at ${address}`, address, code, content)
  }

  /** Asks one broker, and reads the body of its answer. */
  async brokerBody<T>(
    broker: BrokerTarget,
    code: RequestCode,
    shape: JsonShape<T>,
    content: RequestContent = {},
  ): Promise<T> {
    const { body } = await this.broker(broker, code, content)
    return readAnswer(`broker ${addressOf(broker)}`, () => decodeBody(shape, body))
  }

  /** Asks a name server, the next one when it does not answer. */
  async anyNameServer(code: RequestCode, content: RequestContent = {}): Promise<RemotingCommand> {
    const { address, response } = await this.#instance.askNameServer(
      code,
      content.extFields ?? new Map(),
    )
    return checked(`name server ${address}`, code, response)
  }

  /** Asks a name server as {@link anyNameServer}, and reads the body of its answer. */
  async nameServerBody<T>(
    code: RequestCode,
    shape: JsonShape<T>,
    content: RequestContent = {},
  ): Promise<T> {
    const { body } = await this.anyNameServer(code, content)
    return readAnswer('the name server', () => decodeBody(shape, body))
  }

  /** Asks the name server at `address`. */
  async nameServer(
    address: string,
    code: RequestCode,
    content: RequestContent = {},
  ): Promise<RemotingCommand> {
    try {
      return await this.server(`name server ${address}`, address, code, content)
    } catch (error) {
      if (!isUnreachable(error)) throw error
      throw new ClientError('CLIENT_NAME_SERVER_UNREACHABLE', describeError(error))
    }
  }

  /** Asks all name servers. One that fails does not keep the others from being asked. */
  async allNameServers(code: RequestCode, content: RequestContent = {}): Promise<void> {
    const addresses = await this.listNameServers()
    const calls = addresses.map((address) => this.nameServer(address, code, content))
    const failed = (await Promise.allSettled(calls)).find(({ status }) => status === 'rejected')
    if (failed?.status === 'rejected') throw failed.reason
  }

  /** Asks a server of any kind. @param peer its name in error messages */
  async server(
    peer: string,
    address: string,
    code: RequestCode,
    content: RequestContent = {},
  ): Promise<RemotingCommand> {
    checkedText('address', address)
    if (!isInt32(numberOf(code))) throw invalidOption('code', code, 'a request code')
    requireOptions(content)
    const { body, extFields: fields = {}, timeoutMs: givenMs = TIMEOUT_MS } = content
    if (body !== undefined && !Buffer.isBuffer(body)) throw invalidOption('body', body, 'a Buffer')
    const extFields = checkedTexts('extFields', fields)
    const timeoutMs = checkedTimeoutMs(numberOf(givenMs))
    const request = createRequest(Number(code), {
      extFields,
      ...(body === undefined ? {} : { body }),
    })
    return checked(peer, code, await this.#instance.askServer(peer, address, request, timeoutMs))
  }
}

/** Whether a server answered with this code. */
export function isRefusal(error: unknown, responseCode: ResponseCode): boolean {
  return error instanceof ClientError && error.responseCode === responseCode
}

/** With access control, brokers deny a request that they do not know. */
export function isUnknownRequest(error: unknown): boolean {
  const { NO_PERMISSION, REQUEST_CODE_NOT_SUPPORTED } = ResponseCode
  return [REQUEST_CODE_NOT_SUPPORTED, NO_PERMISSION].some((code) => isRefusal(error, code))
}

/** The warning in a successful response. */
export function warningOf({ remark }: RemotingCommand): string | undefined {
  return remark === UNSET_REMARK ? undefined : remark
}

export function addressOf(broker: BrokerTarget): string {
  return typeof broker === 'string' ? broker : broker.address
}

/** `response` when its code is SUCCESS. @throws {ClientError} `CLIENT_REQUEST_REFUSED` */
function checked(peer: string, code: RequestCode, response: RemotingCommand): RemotingCommand {
  if (response.code === ResponseCode.SUCCESS) return response
  if (response.code !== ResponseCode.REQUEST_CODE_NOT_SUPPORTED) throw refusal(response, peer)
  const isOwn = code >= OWN_CODES.first && code <= OWN_CODES.last
  const request = `${NAME_OF_CODE.get(code)} (${code})`
  const message = `${peer} does not support ${request}${isOwn ? ', which only Agena has' : ''}`
  throw new ClientError('CLIENT_REQUEST_REFUSED', message, { responseCode: response.code })
}
