import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '../../engine/base/logger.ts'
import { MIB } from '../../engine/base/units.ts'
import { hostOf } from '../../engine/format/host.ts'
import { BrokerParts } from '../../net/broker/broker-parts.ts'
import { parseBrokerConfig } from '../../net/broker/options/broker-config.ts'
import { BrokerSettings } from '../../net/broker/options/broker-settings.ts'
import { registrationCheck } from '../../net/broker/registration/registration-check.ts'
import {
  ConsumerRequests,
  type ConsumerRequestsOptions,
  type RequestedConsumer,
} from '../../net/client/consumer/consumer-requests.ts'
import { PendingReplies } from '../../net/client/producer/request-reply.ts'
import { NAME_SERVER_HANDLERS } from '../../net/namesrv/request-table.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { NO_TLS } from '../../net/remoting/tls/load-tls.ts'
import { ThreadedStore } from '../../workers/store/threaded-store.ts'

/** What a broker answers only as a member of an elected group, which needs a controller. */
const CODES_OF_MEMBERS = [
  RequestCode.GET_BROKER_EPOCH_CACHE,
  RequestCode.NOTIFY_BROKER_ROLE_CHANGED,
]

/** The request codes that brokers, name servers and clients have handlers for. */
export async function codesByServer(): Promise<ReadonlyMap<string, ReadonlySet<number>>> {
  return new Map([
    ['broker', await brokerCodes()],
    ['name server', new Set(NAME_SERVER_HANDLERS.keys())],
    ['client', clientCodes()],
  ])
}

/** The request codes of a broker. It gets an empty store and does not listen. */
async function brokerCodes(): Promise<ReadonlySet<number>> {
  const folder = await mkdtemp(join(tmpdir(), 'agena-codes-'))
  try {
    const { config } = parseBrokerConfig({ defaults: { storeDirectory: folder } })
    await using store = await ThreadedStore.open(folder, { segmentBytes: MIB })
    await using client = new RemotingClient({})
    const parts = new BrokerParts({
      settings: new BrokerSettings(config),
      store,
      client,
      tls: NO_TLS,
      logger: silentLogger,
      storeHost: hostOf(config.listenHost, config.listenPort),
      address: `${config.listenHost}:${config.listenPort}`,
      registered: () => Promise.resolve(),
      registrationCheck: () => registrationCheck([]),
    })
    await parts.close()
    return new Set([
      ...parts.requests.routes.keys(),
      ...CODES_OF_MEMBERS,
      RequestCode.CHECK_PERMISSION,
    ])
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Clients have no table of handlers, so this asks them for the handler of each code. */
function clientCodes(): ReadonlySet<number> {
  // Only a handler that is called uses the consumer.
  const requests = new ConsumerRequests({} as RequestedConsumer, {} as ConsumerRequestsOptions)
  const replies = new PendingReplies(silentLogger)
  const codes = Object.values(RequestCode)
  return new Set(codes.filter((code) => requests.handlerOf(code) ?? replies.handlerOf(code)))
}
