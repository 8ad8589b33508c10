import type { StoreOptions } from '../../../engine/store/store-options.ts'
import type { SettingSource } from '../../protocol/runtime-info.ts'
import type { TlsOptions } from '../../remoting/tls/tls-options.ts'
import type { GivenSources } from '../../settings/saved-settings.ts'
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
  /** @internal The password that the name server of the same command accepts.
   *  @default '' */
  readonly ownNameServerSecret?: string | undefined
  /** @internal
   *  @default those that `parseBrokerConfig` has found */
  readonly origins?: SettingOrigins | undefined
}

/** Where the settings come from. It travels with them, as to shards. */
export interface SettingOrigins {
  readonly given: GivenSources
  /** The given lines that turn a protection off, such as `aclEnable=false`. */
  readonly offLines: readonly string[]
  /** The sources of the values that have replaced those of the start, by key. */
  readonly changed: Readonly<Record<string, SettingSource>>
  /** That of the saved settings which the values include; 0 for none. */
  readonly revision: number
}

/** {@link BrokerOptions} with every field present and checked. */
export type BrokerConfig = {
  readonly [Name in keyof BrokerOptions]-?: Exclude<BrokerOptions[Name], undefined>
} & {
  /** Whether `brokerIP1` was given as `auto`. */
  readonly isBrokerIP1Auto: boolean
}
