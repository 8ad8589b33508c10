import { isDeepStrictEqual } from 'node:util'
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { clearTimeout, setTimeout } from '../../../engine/base/real-timers.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { RemotingError } from '../../remoting/errors.ts'
import type { Peer } from '../../remoting/peer.ts'
import { reject } from '../admission.ts'
import { type Content, needsUnpacking } from '../delivery/content.ts'
import { checkCommand, verifyCommand } from '../delivery/responses.ts'
import type { Unpacker } from '../delivery/unpacker.ts'
import type {
  Credentials,
  Delivery,
  GroupSettings,
  Membership,
  Operations,
  PeerAddress,
  TransactionCheck,
  Verification,
} from '../operations.ts'
import { ClientType, type Settings } from '../protocol/messages.ts'
import { seenBy } from '../protocol/namespaces.ts'
import { Code, OK, StatusError } from '../protocol/status.ts'
import type { ServiceSettings } from '../service-settings.ts'
import { type Call, GrpcStatus } from '../transport/call.ts'
import { isNodeClient, membershipOf, settingsFor } from './client-settings.ts'
import { OpenCommands } from './open-commands.ts'

/** A client that leaves more unread gets no further commands. Checks are repeated later. */
const UNSENT_BYTES_MAX = 16 * MIB
/** Estimates of the heap that the broker takes for a registration. */
const REGISTRATION_BYTES = 4 * KIB
const TOPIC_BYTES = 512
const FILTER_CHARACTER_BYTES = 16
/** A registration with about 50 topics. */
const LARGE_BYTES = 64 * KIB
/** Time for the client to take a route. */
const SETTINGS_DELAY_MS = 50
/** As for remoting clients. */
const VERIFICATION_MS = 10_000
/** Admin tools wait 5 s for the whole report. */
const STACKS_MS = 3000
/** Rejections that a receive gets too. */
const GROUP_REJECTIONS: readonly Code[] = [Code.UNAUTHORIZED, Code.ILLEGAL_CONSUMER_GROUP]
/** For a consumer that may not know the settings of its group. */
const UNDISCLOSED_GROUP: GroupSettings = { isFifo: false, attemptsMax: 1, backoffMs: [1000] }

export interface TelemetryParts {
  readonly broker: Operations
  readonly log: LimitedLogger
  readonly settings: ServiceSettings
  readonly unpacker: Unpacker
}

interface Registration {
  readonly own: Settings
  membership: Membership
  group: GroupSettings | undefined
}

/** The stream on which a client is registered with the broker, and gets its commands. */
export class TelemetryStream {
  /** Of its connection. */
  readonly address: PeerAddress
  readonly verifications = new OpenCommands<Verification>(VERIFICATION_MS, 'silent')
  readonly stacks = new OpenCommands<string | undefined>(STACKS_MS, undefined)
  readonly #parts: TelemetryParts
  readonly #call: Call
  readonly #peer: Peer
  #registration: Registration | undefined
  #hasHeartbeat = false
  #hasJoined = false
  #hasLeft = false
  /** Of its registration. */
  #heapBytes = 0
  #repetition: NodeJS.Timeout | undefined

  constructor(parts: TelemetryParts, call: Call, address: PeerAddress) {
    this.address = address
    this.#parts = parts
    this.#call = call
    this.#peer = parts.broker.open(address, {
      onClosed: (reason) => this.#onEvicted(reason),
      onCheck: (check) => void this.#check(this.#named(check)),
      onVerify: (delivery) => this.#verify(this.#named(delivery)),
      onStacks: () =>
        this.stacks.ask((nonce) => this.#send({ printThreadStackTraceCommand: { nonce } })),
    })
  }

  /** Whether a heartbeat costs much more than its call. */
  get isLarge(): boolean {
    return this.#heapBytes > LARGE_BYTES
  }

  /**
   * Registers the client, and responds with its settings.
   * @param ownBytes the heap that the decoded settings take
   * @param announce tells other brokers of a broadcasting consumer, before its start ends
   * @throws {StatusError}
   */
  async register(
    clientId: string,
    credentials: Credentials | undefined,
    own: Settings,
    ownBytes: number,
    announce: () => Promise<void>,
  ): Promise<void> {
    const given = membershipOf(clientId, own)
    const membership = withTopics(given, this.#registration?.membership.producedTopics ?? [])
    const heapBytes = ownBytes + heapBytesOf(membership)
    this.#call.holdHeap(heapBytes - this.#heapBytes)
    this.#heapBytes = heapBytes
    if (!this.#call.isOpen) return
    const group = await this.#join(membership, credentials).catch((error: unknown) => {
      if (this.#mayStartAfter(error, own)) return UNDISCLOSED_GROUP
      throw error
    })
    this.#registration = { own, membership, group }
    if (group?.isBroadcast === true) await announce()
    this.#sendSettings()
  }

  /** Renews the registration. A consumer learns of changes to its group. @throws {StatusError} */
  async heartbeat(credentials: Credentials | undefined): Promise<void> {
    const registration = this.#registration
    if (registration === undefined) return
    this.#hasHeartbeat = true
    // A proxy may give this stream a connection of its own.
    this.#call.connection.keepAlive()
    const group = await this.#join(registration.membership, credentials)
    if (isDeepStrictEqual(group, registration.group)) return
    registration.group = group
    this.#sendSettings()
  }

  /** From its next heartbeat on, the producer is asked about transactions of this topic, too. */
  noteTransaction(topic: string): void {
    const registration = this.#registration
    if (registration === undefined || registration.membership.producedTopics.includes(topic)) return
    registration.membership = withTopics(registration.membership, [topic])
  }

  /**
   * The Node.js client misses settings that arrive before its last route, and its start waits for
   * the next ones.
   */
  repeatSettings(): void {
    const own = this.#registration?.own
    if (!this.#hasHeartbeat && own !== undefined && isNodeClient(own)) this.#sendSettings()
  }

  /** Call it after a route. Many routes in a row cause one repetition. */
  repeatSettingsSoon(): void {
    clearTimeout(this.#repetition)
    this.#repetition = setTimeout(() => this.repeatSettings(), SETTINGS_DELAY_MS).unref()
  }

  /** Another client has taken one of its lite topics. */
  notifyUnsubscribed(liteTopic: string): void {
    this.#send({ notifyUnsubscribeLiteCommand: { liteTopic } })
  }

  /** The stream stays open, since clients would open another one. */
  unregister(): void {
    this.#registration = undefined
    this.#hasLeft = true
    this.verifications.endAll('unreachable')
    this.stacks.endAll(undefined)
    void this.#peer.close()
  }

  /** The broker has ended its peer: it is silent, or has lost a permission. */
  #onEvicted(reason: Error | undefined): void {
    if (this.#hasLeft || reason === undefined) return
    if (reason instanceof RemotingError) this.#call.fail(GrpcStatus.UNAVAILABLE, reason.message)
    else reject(this.#call, this.#parts.broker.statusOf(reason))
  }

  async #join(
    membership: Membership,
    credentials: Credentials | undefined,
  ): Promise<GroupSettings | undefined> {
    if (!this.#peer.callable) throw new StatusError(Code.HA_NOT_AVAILABLE, 'the client has left')
    const { broker } = this.#parts
    const group = await broker.join(broker.callerOf(this.#peer, credentials), membership)
    this.#hasJoined = true
    return group
  }

  /**
   * Clients hide why their stream has failed. So a simple consumer starts outside of its group: its
   * receives get the reason, and each heartbeat tries to join. A push consumer must not, since it
   * decides only once, by its first settings, whether it consumes in order.
   */
  #mayStartAfter(error: unknown, { clientType }: Settings): boolean {
    if (this.#hasJoined || clientType !== ClientType.SIMPLE_CONSUMER) return false
    return GROUP_REJECTIONS.includes(this.#parts.broker.statusOf(error).code)
  }

  #sendSettings(): void {
    if (this.#registration === undefined) return
    const { own, group } = this.#registration
    this.#send({ settings: settingsFor(own, group, this.#parts.settings.bodyBytesMax) })
  }

  async #check(check: TransactionCheck): Promise<void> {
    if (!this.#call.connection.account.mayRead) return
    try {
      const [content] = needsUnpacking(check.record) ? await this.#unpack(check) : []
      if (this.#hasRoom) this.#call.writeFramed(checkCommand(check, content))
    } catch (error) {
      this.#parts.log.error('check', `transaction check failed: ${describeError(error)}`)
    }
  }

  async #verify(delivery: Delivery): Promise<Verification> {
    const [content] = needsUnpacking(delivery.record) ? await this.#unpack(delivery) : []
    if (this.#hasLeft || !this.#hasRoom) return 'unreachable'
    return this.verifications.ask((nonce) => {
      this.#call.writeFramed(verifyCommand(nonce, delivery, content))
    })
  }

  async #unpack(delivery: Delivery): Promise<Content[]> {
    this.#call.hold(delivery.record.length)
    try {
      return await this.#parts.unpacker.unpack([delivery], this.#call)
    } finally {
      this.#call.hold(-delivery.record.length)
    }
  }

  /** Python's client ignores a command without a status. */
  #send(command: object): void {
    if (this.#hasRoom) this.#call.write({ status: OK, ...command })
  }

  #named<Given extends Delivery>(delivery: Given): Given {
    const { namespaces } = this.#parts.broker
    return seenBy(namespaces, this.#call.namespace, this.#registration?.own, delivery)
  }

  get #hasRoom(): boolean {
    return this.#call.isOpen && this.#call.unsentBytes <= UNSENT_BYTES_MAX
  }
}

function heapBytesOf({ producedTopics, subscriptions }: Membership): number {
  const filterLength = subscriptions.reduce((sum, { expression }) => sum + expression.length, 0)
  const topicCount = producedTopics.length + subscriptions.length
  return REGISTRATION_BYTES + topicCount * TOPIC_BYTES + filterLength * FILTER_CHARACTER_BYTES
}

function withTopics(membership: Membership, topics: readonly string[]): Membership {
  return { ...membership, producedTopics: [...new Set([...membership.producedTopics, ...topics])] }
}
