/** What the service asks of its broker. An operation that fails throws or rejects. */

import type { Socket } from 'node:net'
import type { LiteArrival, LiteSubscriptionChange } from '../protocol/lite-topic.ts'
import type { ClientSocket, SocketMover } from '../remoting/client-socket.ts'
import type { Peer } from '../remoting/peer.ts'
import type { MessageTypeName } from './protocol/messages.ts'
import type { SendListener, SendRequest } from './protocol/send-request.ts'
import type { Status } from './protocol/status.ts'
import type { Wait } from './wait.ts'

export interface Operations {
  readonly namespaces: Namespaces
  readonly cluster: Cluster
  readonly placement: SendPlacement
  /** Undefined without network threads. */
  readonly threads: SocketMover | undefined
  /**
   * Calls `serve` if this broker handles the calls of a new connection, with the address of its
   * client. A slave may relay the socket to its master instead.
   */
  admit(socket: ClientSocket, address: PeerAddress, serve: (address: PeerAddress) => void): void
  /** Makes a connection, or a client on it, known to the broker. */
  open(address: PeerAddress, listener: PeerListener): Peer
  callerOf(peer: Peer, credentials: Credentials | undefined): Caller
  /** The status for the failure of an operation. Logs those that are not the client's fault. */
  statusOf(error: unknown): Status
  /** Whether a load balancer should lead clients here. */
  isServing(): boolean

  route(caller: Caller, request: RouteRequest): Promise<Route>
  /** Registers a client until its peer closes, and renews that. */
  join(caller: Caller, request: Membership): Promise<GroupSettings | undefined>
  /** Lets a broadcasting consumer that has registered at another broker start here, too. */
  announce(caller: Caller, request: Membership): void
  /** Checks that the caller may act as a member of the group. */
  checkMember(caller: Caller, group: string): void
  /**
   * @param onEvicted is called when another client of an exclusive group has taken a name
   * @returns in such a group, a version for the next add
   */
  subscribeLite(
    caller: Caller,
    change: LiteSubscriptionChange,
    onEvicted: (liteTopic: string) => void,
    arrival: LiteArrival,
  ): Promise<number | undefined>
  /** Ends the lite subscriptions of a client that has passed {@link checkMember}. */
  leaveLite(group: string, clientId: string): void
  /** Throws when the whole request is rejected. Otherwise `listener` gets each result. */
  send(caller: Caller, request: SendRequest, listener: SendListener): void
  endTransaction(caller: Caller, request: TransactionEnd): Promise<void>
  /** @returns the id of the message */
  recall(caller: Caller, request: Recall): Promise<string>
  receive(caller: Caller, request: ReceiveRequest, wait: Wait): Promise<Received>
  ack(caller: Caller, request: Receipts): readonly Status[]
  changeInvisibleTime(caller: Caller, request: Receipts & InvisibleTime): readonly Status[]
  /** The receipt handle of a message that its group is consuming; empty if there is none here. */
  findReceipt(caller: Caller, request: ConsumedMessage): Promise<string>
  deadLetter(caller: Caller, request: Receipts): Promise<readonly Status[]>
  /**
   * Resolves when a failover would keep the group's deliveries as they are now. Responses about
   * them wait for that. Undefined when there is nothing to wait for.
   */
  whenReplicated(group: string): Promise<void> | undefined
}

/** The other brokers, for calls that are forwarded. */
export interface Cluster {
  readonly ownName: string
  isLeading(): boolean
  /** Checks that the caller may send to these topics or, with a group, consume them. */
  authorize(caller: Caller, method: string, topics: readonly string[], group?: string): void
  /** The brokers of this cluster that this one does not lead, also those that are down. */
  otherNames(): Promise<string[]>
  /** @returns its address for the remoting protocol, without a promise if that is known */
  masterOf(brokerName: string): string | Promise<string | undefined>
  /** Whether the cluster has no such broker, not even one that is down. */
  isUnknown(brokerName: string): Promise<boolean>
  /**
   * Connects to a master's gRPC port, under the client's address if the master trusts this broker.
   * @returns undefined when it has no such port
   */
  connect(master: string, brokerName: string, client: PeerAddress): Promise<Socket | undefined>
}

/** Finds the broker of a send, which names none. */
export interface SendPlacement {
  /** Whether this broker can store such a send, whatever the others have. The topic is UTF-8. */
  isLocal(topic: Buffer, start: number, end: number, hasGroups: boolean): boolean
  /** Undefined when {@link brokerOf} can be called now. Otherwise, ask again after the promise. */
  whenKnown(topic: string): Promise<void> | undefined
  /**
   * @param among the brokers that share the sends without a group with this one
   * @returns undefined when the send stays where it has arrived
   */
  brokerOf(send: SendSummary, among: ReadonlySet<string> | undefined): string | undefined
}

export interface SendSummary {
  readonly topic: string
  /** Of the messages that have a group. */
  readonly groupHashes: readonly number[]
}

export interface Namespaces {
  /** Whether a namespace is part of the names of its topics and groups. */
  separates(namespace: string): boolean
  /** @throws when this broker has a topic only without its namespace */
  checkNotHidden(name: string, fullName: string): void
}

/** A user on one peer, made by {@link Operations.callerOf}. It serves any number of calls. */
export interface Caller {
  /** Empty without credentials. */
  readonly name: string
  /** @throws when every call of this method would be rejected, whatever its request contains */
  admit(method: string): void
}

/** Gets what the broker does to a peer by itself. */
export interface PeerListener {
  /** @param reason why the broker has ended the peer, such as a client without heartbeats */
  onClosed(reason: Error | undefined): void
  /** Users, policies or settings have changed. @param userName undefined for all users */
  onAccessChange?(userName: string | undefined): void
  onCheck?(check: TransactionCheck): void
  /** Has a consumer consume a message apart from its queue. */
  onVerify?(delivery: Delivery): Promise<Verification>
  /** Asks a client for a dump of its threads. Resolves with undefined when none arrives. */
  onStacks?(): Promise<string | undefined>
}

export type Verification = 'consumed' | 'failed' | 'unsupported' | 'unreachable' | 'silent'

/** The signature of a call. Only the broker knows the passwords. */
export interface Credentials {
  readonly user: string
  readonly signedText: string
  /** HMAC-SHA1 in hexadecimal digits. */
  readonly signature: string
}

/** A connection, or one client on it. */
export interface PeerAddress {
  readonly remoteHost: string
  /** See {@link Peer.secondHost}. */
  secondHost?: string | undefined
  readonly remotePort: number
  readonly localHost: string
  readonly localPort: number
  /** Whether the client uses TLS. */
  readonly isEncrypted?: boolean
  /** Whether the client has come to the port of the remoting protocol. */
  readonly isOnBrokerPort?: boolean
  /** Names the slave that relays the connection. */
  readonly relayId?: string | undefined
}

export interface RouteRequest {
  readonly topic: string
  /** The same without its namespace. */
  readonly plainTopic: string
  /** Of a consumer that asks for its assignment. */
  readonly group: string | undefined
}

export interface Route {
  /** The setting `grpcRoutes`. `literal` is `auto` in an older store. */
  readonly mode: 'literal' | 'resolve' | 'direct' | 'forwarded'
  /** Those that have the topic and serve gRPC, in the order of their names. Not all are absent. */
  readonly brokers: readonly BrokerQueues[]
  readonly messageTypes: readonly MessageTypeName[]
  /** Whether the group consumes each of these queues in order. */
  readonly isFifo: boolean
  /** Whether this broker's certificate covers its `brokerIP1`. It stands for those of all. */
  readonly isHostCertified: boolean
  /** Whether clients choose the broker of a message group, which they do by its address. */
  readonly needsOwnAddresses: boolean
  /** Whether other brokers see the address of a client whose calls this one forwards. */
  readonly forwardsAddresses: boolean
  /** Whether this client would lose a permission, because they do not. */
  readonly isDeniedIfForwarded: boolean
  /** Of all brokers that this one has met, whatever their topics. */
  readonly places: readonly Place[]
  /** The brokers of the topic that are down, if it may have message groups. @default none */
  readonly absentNames?: readonly string[]
  /** The brokers over which its message groups are placed, also absent ones. @default none */
  readonly homes?: readonly BrokerQueues[]
}

/** Where a broker serves gRPC. */
export interface Place {
  readonly host: string
  readonly port: number
  /** Its `listenPort`; 0 for a release that serves no gRPC there. */
  readonly brokerPort: number
  /** Its `grpcAdvertisedAddresses`. */
  readonly advertised: readonly string[]
}

export interface BrokerQueues extends Place {
  readonly name: string
  /** The members of its group if the master is elected. Each serves these queues. */
  readonly replicas: readonly Place[]
  /** It is down, and keeps its place for the sake of message groups. */
  readonly isAbsent: boolean
  /** Zero without the permission. */
  readonly readQueueCount: number
  readonly writeQueueCount: number
}

export interface Filter {
  readonly isSql: boolean
  readonly expression: string
}

export interface Membership {
  readonly clientId: string
  /** A name of Java's LanguageCode. */
  readonly language: string
  /** That of its SDK. */
  readonly version?: string | undefined
  /** The topics whose transactions the client is asked about. */
  readonly producedTopics: readonly string[]
  /** Undefined for a producer. */
  readonly group: string | undefined
  /** Whether the client calls a listener. Otherwise, the application receives by itself. */
  readonly isPush: boolean
  /** Whether it consumes lite topics. */
  readonly isLite: boolean
  readonly subscriptions: readonly (Filter & { readonly topic: string })[]
  /** When the client sent its subscriptions. Until then, its group keeps those that it has. */
  readonly subscribedMs: number | undefined
}

export interface GroupSettings {
  /** For a lite consumer: the most names to which it may subscribe. */
  readonly liteQuota?: number | undefined
  readonly isBroadcast?: boolean
  readonly isFifo: boolean
  readonly attemptsMax: number
  /** Delays between deliveries. The last one repeats. */
  readonly backoffMs: readonly number[]
}

export interface ReceiveRequest {
  readonly clientId: string
  /** Whether the port has little room for responses. Members of a broadcasting group wait then. */
  readonly isCongested: () => boolean
  readonly group: string
  readonly topic: string
  readonly filter: Filter
  readonly messageCountMax: number
  readonly invisibleMs: number
  readonly waitMs: number
  readonly attemptId: string | undefined
  /** Identifies a push consumer, which prefetches messages. */
  readonly prefetcher: string | undefined
}

export interface Received {
  readonly deliveries: readonly (Delivery & { readonly receiptHandle: string })[]
  /** Names those who share these messages: the group, or one member if it broadcasts. */
  readonly reader: string
  /** Whether a request with the same attempt id gets them again. */
  readonly isRepeatable: boolean
  /** The group's `retryMaxTimes`. */
  readonly retryCountMax: number
  /** Whether they are messages of lite topics. @default false */
  readonly isLite?: boolean
}

/** Deliveries to one group. Operations return a status for each. */
export interface Receipts {
  readonly group: string
  readonly topic: string
  readonly receiptHandles: readonly string[]
}

export interface ConsumedMessage {
  readonly clientId: string
  readonly group: string
  readonly topic: string
  readonly messageId: string
}

export interface InvisibleTime {
  readonly invisibleMs: number
  /** The delivery does not count as a failed attempt. */
  readonly isSuspended: boolean
  /** The change is the broker's, and tells nothing about the consumer's attempt. @default false */
  readonly isOnBehalf?: boolean
}

export interface TransactionEnd {
  readonly topic: string
  readonly messageId: string
  readonly transactionId: string
  readonly isCommit: boolean
  readonly isChecked: boolean
}

export interface Recall {
  readonly topic: string
  readonly recallHandle: string
}

/** A stored message on its way to a client. */
export interface Delivery {
  readonly record: Buffer
  /** The topic that the client knows. The record may be one of a retry topic. */
  readonly topic: string
  /** The client's namespace, which is then no part of `topic`. */
  readonly namespace?: string
  readonly receiptHandle?: string | undefined
  /** 1 for the first delivery. */
  readonly attempt: number
  /** Whether its lite topic is also given as its message group. @default false */
  readonly hasLiteGroup?: boolean
}

/** The broker asks a producer about an undecided transaction. */
export interface TransactionCheck extends Delivery {
  readonly transactionId: string
}
