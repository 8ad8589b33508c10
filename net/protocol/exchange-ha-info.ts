/**
 * EXCHANGE_BROKER_HA_INFO (906). A slave asks its master with an empty header; a master that
 * returns tells its slaves.
 */
import { optional } from './header-table.ts'

/** Java: ExchangeHAInfoRequestHeader, and ExchangeHAInfoResponseHeader with the same fields. */
export const ExchangeHaInfoHeader = {
  /** `host:port` of the master for slaves. */
  masterHaAddress: optional('string'),
  masterFlushOffset: optional('int64'),
  /** `host:port` of the master for clients. */
  masterAddress: optional('string'),
} as const

/**
 * Agena's own field in the request of a slave: the `host:port` from which it has connected to the
 * replication port. The signature of the request then authenticates that connection.
 */
export const SLAVE_SOCKET_FIELD = 'slaveHaSocket'
