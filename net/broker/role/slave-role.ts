import { describeError } from '../../../engine/base/errors.ts'
import { type GroupView, mustReconnect } from '../../controller/replica-rules.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { SEND_CODES } from '../../protocol/send-message.ts'
import { RemotingClient } from '../../remoting/remoting-client.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { OpenTls } from '../../remoting/tls/server-tls.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Durability } from '../base/durability.ts'
import type { KeyedTable } from '../base/keyed-table.ts'
import type { Route } from '../base/routes.ts'
import { type RuntimeRows, requestQueueRows } from '../base/runtime-rows.ts'
import { SlaveAdvice } from '../pull/reader-advice.ts'
import { Slave, type SlaveParts } from '../replication/slave.ts'
import { decideHere, type Role } from './role.ts'

/** Requests that store messages. Only the master handles them. */
const STORING_CODES = [
  ...SEND_CODES,
  RequestCode.CONSUMER_SEND_MSG_BACK,
  RequestCode.END_TRANSACTION,
  RequestCode.RECALL_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
]
/** Only the master knows which messages are in flight. */
const POP_CODES = [
  RequestCode.POP_MESSAGE,
  RequestCode.ACK_MESSAGE,
  RequestCode.BATCH_ACK_MESSAGE,
  RequestCode.CHANGE_MESSAGE_INVISIBLETIME,
  RequestCode.NOTIFICATION,
  RequestCode.PEEK_MESSAGE,
  RequestCode.POLLING_INFO,
]
/** Admin requests that change messages, or must see all changes. A slave forwards them. */
const FORWARDED_CODES = [
  RequestCode.CANCEL_WAITING_MESSAGE,
  RequestCode.SKIP_MESSAGE,
  RequestCode.GET_DEAD_LETTERS,
  RequestCode.FINISH_DEAD_LETTERS,
  RequestCode.DECIDE_TRANSACTION,
  RequestCode.RESUME_CHECK_HALF_MESSAGE,
]
/** The beginning of the remark by which Java's clients know the rejection. */
const REJECTION = '[REJECTREQUEST]this broker is a slave: send to its master'
const NO_MASTER = 'this broker is a slave, and has no master at present that could make the change'
/** Covers the master's waits for its slaves and the name servers. */
const FORWARD_TIMEOUT_MS = 10_000

export interface SlaveRoleParts extends SlaveParts {
  readonly tls: OpenTls
  readonly durability: Durability
}

/** A slave: it copies its master, and makes no decisions of its own. */
export class SlaveRole implements Role {
  readonly slave: Slave
  readonly advice: SlaveAdvice
  readonly isReplicated = true
  readonly routes: readonly Route[] = [
    ...STORING_CODES.map((code): Route => [code, reject]),
    ...POP_CODES.map((code): Route => [code, rejectPop]),
    ...FORWARDED_CODES.map((code): Route => [code, (request) => this.#forward(request)]),
    [RequestCode.SYNC_TABLES, rejectSlave],
  ]
  readonly #parts: SlaveRoleParts
  /** It signs nothing, so the master checks the permissions of the original sender. */
  #forwarder: RemotingClient | undefined

  constructor(parts: SlaveRoleParts) {
    this.#parts = parts
    this.slave = new Slave(parts)
    this.advice = new SlaveAdvice(parts.config.brokerId, this.slave.link)
  }

  /**
   * A change made here would be overwritten, so it goes to the master or is rejected, unless the
   * master does not replicate its table.
   */
  decide(handler: RequestHandler, table: KeyedTable | undefined): RequestHandler {
    const { slave } = this
    const { durability, member } = this.#parts
    const here = decideHere(handler, durability)
    return (request, connection) => {
      const hasMaster = slave.link.isConnected && !slave.isActing
      const isOwn = table !== undefined && slave.hasOwn(table)
      // An election may bring a master of another kind.
      if (isOwn && (hasMaster || member === undefined)) return here(request, connection)
      if (!hasMaster) throw noMaster()
      if (slave.master.isAgena) return this.#forward(request)
      // RocketMQ may trust all requests from the address of its slave.
      const remark = `this broker is a slave: make the change at its master ${slave.master.address}`
      throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, remark)
    }
  }

  groupChanged(before: GroupView, after: GroupView): void {
    if (mustReconnect(before, after)) this.slave.follow()
  }

  runtimeRows(): RuntimeRows {
    const capacity = this.#parts.config.sendThreadPoolQueueCapacity
    return [
      // It delivers no delayed messages and checks no transactions (isSpecialServiceRunning).
      ['brokerActive', 'false'],
      ...requestQueueRows('send', { size: 0, capacity, headWaitMs: 0 }),
    ]
  }

  close(): void {
    void this.#forwarder?.close()
  }

  async #forward(request: RemotingCommand): Promise<RemotingCommand> {
    const { logger, tls } = this.#parts
    if (!this.slave.link.isConnected) throw noMaster()
    this.#forwarder ??= new RemotingClient({ logger, tls: tls.client })
    const { address } = this.slave.master
    try {
      const response = await this.#forwarder.invoke(address, { ...request }, FORWARD_TIMEOUT_MS)
      const { code, remark, extFields, body } = response
      return createResponse(request, code, { remark, extFields, body })
    } catch (error) {
      const remark = `the master ${address} may have made the change: ${describeError(error)}`
      throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, remark)
    }
  }
}

function noMaster(): BrokerError {
  return new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, NO_MASTER)
}

/** A peer may hear of an election first. It would poll a master that does not know the request. */
function rejectSlave(): never {
  throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, 'this broker is not the master yet')
}

function rejectPop(): never {
  const remark = 'this broker is a slave: pop from its master'
  throw new BrokerError(ResponseCode.SERVICE_NOT_AVAILABLE, remark)
}

function reject(): never {
  throw new BrokerError(ResponseCode.SYSTEM_BUSY, REJECTION)
}
