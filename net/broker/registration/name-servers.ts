import type { Logger } from '../../../engine/base/logger.ts'
import { ServerList } from '../../remoting/server-list.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

/** The name servers behind `namesrvAddr`, which may change while the broker runs. */
export function nameServersOf(config: BrokerConfig, logger: Logger): ServerList {
  return new ServerList(
    () => config.namesrvAddresses,
    (message) => logger.warn(message),
  )
}
