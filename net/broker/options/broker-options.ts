import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { TlsOptions } from '../../remoting/tls/tls-options.ts'
import type { DescribedBrokerOptions } from './described-options.ts'

/**
 * How a broker runs. Every option has a default, which an explicit `undefined` keeps.
 * docs/settings.md lists the defaults, and the keys in RocketMQ.
 */
export interface BrokerOptions extends DescribedBrokerOptions {
  /** Encrypted connections (`tls.server.mode` and others).
   *  @default {} */
  readonly tls?: TlsOptions | undefined
  /** How the store is kept. A broker's store expires unless it says `expire: false`.
   *  @default {} */
  readonly store?: StoreOptions | undefined
}

/** {@link BrokerOptions} with every field present and checked. */
export type BrokerConfig = {
  readonly [Name in keyof BrokerOptions]-?: Exclude<BrokerOptions[Name], undefined>
} & {
  /** Whether `brokerIP1` was given as `auto`. */
  readonly isBrokerIP1Auto: boolean
}
