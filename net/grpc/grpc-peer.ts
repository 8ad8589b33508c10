import { Lifecycle } from '../../engine/base/lifecycle.ts'
import { formatAddress } from '../remoting/address.ts'
import type { Peer } from '../remoting/peer.ts'
import type { PeerAddress, PeerListener } from './operations.ts'

/**
 * A gRPC connection as the broker knows it, or one client on it: several clients may share a
 * connection, and each joins and leaves its groups by itself.
 */
export class GrpcPeer extends Lifecycle implements Peer {
  readonly remoteHost: string
  secondHost: string | undefined
  readonly remotePort: number
  readonly remoteAddress: string
  readonly localHost: string
  readonly localPort: number
  readonly isEncrypted: boolean
  readonly isOnBrokerPort: boolean
  readonly relayId: string | undefined
  readonly protocol = 'grpc_v2'
  readonly listener: PeerListener
  attachment: unknown

  constructor(address: PeerAddress, listener: PeerListener) {
    super()
    this.remoteHost = address.remoteHost
    this.secondHost = address.secondHost
    this.remotePort = address.remotePort
    this.remoteAddress = formatAddress(address.remoteHost, address.remotePort)
    this.localHost = address.localHost
    this.localPort = address.localPort
    this.isEncrypted = address.isEncrypted === true
    this.isOnBrokerPort = address.isOnBrokerPort === true
    this.relayId = address.relayId
    this.listener = listener
    this.markOpen()
  }

  get callable(): boolean {
    return this.status === 'open'
  }

  protected override async drain(): Promise<void> {
    this.listener.onClosed(undefined)
  }

  protected override async abort(reason: Error): Promise<void> {
    this.listener.onClosed(reason)
  }
}
