/**
 * The gRPC addresses of a group whose master is elected. Routes list all of them, because a client
 * settles a message only at the addresses from which it got it.
 *
 * Each slave exchanges what it knows with its master once a second, so the list outlasts elections
 * and restarts. A replica that is down stays in it: clients take a queue with other addresses for
 * another queue.
 */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { type GrpcReplica, GrpcReplicaList } from '../../protocol/grpc-port.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  createRequest,
  createResponse,
  type RemotingCommand,
} from '../../remoting/remoting-command.ts'
import type { Route } from '../base/routes.ts'
import type { ElectedGroup } from '../replication/elected-group.ts'
import type { GatewayParts } from './gateway-parts.ts'

/** A replica is listed for this long after it was last heard. */
const LISTED_MS = 600_000
const TIMEOUT_MS = 1000

type ReplicaParts = Pick<GatewayParts, 'client' | 'config' | 'isLeading' | 'logger'>

interface Heard {
  readonly replica: GrpcReplica
  readonly atMs: number
}

/** All times are by `performance.now()`. */
export class GrpcReplicas {
  readonly routes: readonly Route[] = [
    [RequestCode.EXCHANGE_GRPC_REPLICAS, (request) => this.#exchange(request)],
  ]
  readonly member: ElectedGroup
  readonly #parts: ReplicaParts
  readonly #endpoint: { readonly port: number }
  readonly #log: LimitedLogger
  /** The other replicas, by their ids. */
  readonly #others = new Map<number, Heard>()
  #isAsking = false
  /** The address of the last master that has responded. */
  #toldMaster = ''

  /** @param endpoint its port is 0 while it does not listen */
  constructor(parts: ReplicaParts, member: ElectedGroup, endpoint: { readonly port: number }) {
    this.member = member
    this.#parts = parts
    this.#endpoint = endpoint
    this.#log = new LimitedLogger(parts.logger)
  }

  /** With this broker, in the order of their ids. */
  list(): GrpcReplica[] {
    const { brokerIP1: host, grpcAdvertisedAddresses: advertised, listenPort } = this.#parts.config
    const ports = { port: this.#endpoint.port, brokerPort: listenPort }
    const nowMs = performance.now()
    const own = { id: this.member.id, host, ...ports, advertised: [...advertised], silentMs: 0 }
    const others = [...this.#others.values()].map(({ replica, atMs }) => {
      return { ...replica, silentMs: Math.ceil(nowMs - atMs) }
    })
    return [own, ...others].filter((one) => one.port !== 0).sort((a, b) => a.id - b.id)
  }

  everySecond(nowMs: number): void {
    for (const [id, { atMs }] of this.#others) if (nowMs - atMs > LISTED_MS) this.#others.delete(id)
    void this.#askMaster()
  }

  /** A slave tells a new master at once, since it is about to become electable. */
  introduce(): void {
    if (this.member.masterAddress !== this.#toldMaster) void this.#askMaster()
  }

  async #askMaster(): Promise<void> {
    const { masterAddress } = this.member
    if (this.#isAsking || masterAddress === '' || this.#endpoint.port === 0) return
    this.#isAsking = true
    try {
      const request = createRequest(RequestCode.EXCHANGE_GRPC_REPLICAS, { body: this.encode() })
      const { code, body } = await this.#parts.client.invoke(masterAddress, request, TIMEOUT_MS)
      this.#toldMaster = masterAddress
      // Other masters relay nothing, and list only themselves.
      if (code === ResponseCode.SUCCESS) this.#adopt(body)
    } catch (error) {
      this.#log.warn('replicas', `gRPC routes may lack this slave: ${describeError(error)}`)
    } finally {
      this.#isAsking = false
    }
  }

  encode(): Buffer {
    return encodeBody(GrpcReplicaList, { replicas: this.list() })
  }

  #exchange(request: RemotingCommand): RemotingCommand {
    this.#adopt(request.body)
    return createResponse(request, ResponseCode.SUCCESS, { body: this.encode() })
  }

  #adopt(body: Buffer): void {
    const nowMs = performance.now()
    for (const replica of decodeBody(GrpcReplicaList, body).replicas) {
      const atMs = nowMs - replica.silentMs
      // An echo of what this broker has told is younger by the time of its way.
      const knownMs = (this.#others.get(replica.id)?.atMs ?? nowMs - LISTED_MS) + TIMEOUT_MS
      const isNews = replica.silentMs === 0 || atMs > knownMs
      if (isNews && replica.id !== this.member.id) this.#others.set(replica.id, { replica, atMs })
    }
  }
}
