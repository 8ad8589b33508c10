import { performance } from '../../../engine/base/real-timers.ts'
import { REGISTRATION_REQUESTS } from '../../protocol/name-server-access.ts'
import { addSignatures, signerOf } from '../../protocol/request-signature.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RemotingClient } from '../../remoting/remoting-client.ts'
import type { RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RemotingClientOptions, RequestSigner } from '../../remoting/remoting-options.ts'
import type { RequestRoutes } from '../../remoting/request-routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import type { AccessTables } from './access-tables.ts'

export interface BrokerClientParts extends Pick<RemotingClientOptions, 'logger' | 'tls'> {
  readonly config: Pick<BrokerConfig, 'innerClientCredentials' | 'ownNameServerSecret'>
  /** Undefined until the broker has read them. */
  readonly access: () => AccessTables | undefined
}

/**
 * A broker's client for other servers. A password cannot change in the settings and in the table of
 * users at the same moment, and either may be first. While they differ, a request that is rejected
 * with the password of the settings is repeated with that of the table.
 */
export class BrokerClient extends RemotingClient {
  readonly #parts: BrokerClientParts
  /** The passwords of repeated requests. */
  readonly #repeated: WeakMap<object, string>

  constructor(parts: BrokerClientParts, routes?: RequestRoutes) {
    const { config: _, access: _access, ...options } = parts
    const repeated = new WeakMap<object, string>()
    super({ ...options, sign: brokerSigner(parts, repeated) }, routes)
    this.#parts = parts
    this.#repeated = repeated
  }

  override async invoke(
    address: string,
    request: RemotingCommand,
    timeoutMs: number,
  ): Promise<RemotingCommand> {
    const endMs = performance.now() + timeoutMs
    const response = await super.invoke(address, request, timeoutMs)
    if (response.code !== ResponseCode.NO_PERMISSION) return response
    const { access, config } = this.#parts
    const password = access()?.differingPassword(config.innerClientCredentials)
    const leftMs = endMs - performance.now()
    if (password === undefined || leftMs <= 0) return response
    const again = { ...request, extFields: new Map(request.extFields) }
    this.#repeated.set(again, password)
    return super.invoke(address, again, leftMs)
  }
}

/**
 * Signs the requests of a broker. Heartbeats get no response after which they could be repeated, so
 * requests to name servers have all passwords at once.
 * @param repeated the passwords for certain requests
 */
export function brokerSigner(
  { access, config }: Pick<BrokerClientParts, 'access' | 'config'>,
  repeated?: WeakMap<object, string>,
): RequestSigner {
  return (request) => {
    const declared = config.innerClientCredentials
    if (REGISTRATION_REQUESTS.has(request.code)) {
      const others = [access()?.differingPassword(declared), config.ownNameServerSecret]
      addSignatures(
        request,
        others.flatMap((secret) => secret || []),
      )
    }
    signerOf({ ...declared, secretKey: repeated?.get(request) ?? declared.secretKey })?.(request)
  }
}
