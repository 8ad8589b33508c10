/** EXCHANGE_BROKER_HA_INFO (906): AdminBrokerProcessor.exchangeBrokerHaInfo. */

import type { Store } from '../../../workers/store/store.ts'
import { ExchangeHaInfoHeader } from '../../protocol/exchange-ha-info.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { Route } from '../base/routes.ts'
import type { BrokerConfig } from '../options/broker-options.ts'
import { type MasterAddresses, replicaAddress } from '../registration/registration-requests.ts'

export interface HaInfoParts {
  readonly config: BrokerConfig
  readonly store: Store
  /** `host:port` under which clients reach the broker. */
  readonly address: string
}

/** A slave asks where its master is. */
export function masterInfoRoute({ config, store, address }: HaInfoParts): Route {
  return [
    RequestCode.EXCHANGE_BROKER_HA_INFO,
    (request) => {
      const extFields = encodeHeaderFields(ExchangeHaInfoHeader, {
        masterHaAddress: replicaAddress(config, address),
        masterFlushOffset: store.flushedOffset,
        masterAddress: address,
      })
      return createResponse(request, ResponseCode.SUCCESS, { extFields })
    },
  ]
}

/** A master that returns says where it is. */
export function slaveInfoRoute(noteMaster: (addresses: MasterAddresses) => void): Route {
  return [
    RequestCode.EXCHANGE_BROKER_HA_INFO,
    (request) => {
      const header = decodeHeader(ExchangeHaInfoHeader, request.extFields)
      noteMaster({ masterAddr: header.masterAddress, haServerAddr: header.masterHaAddress })
      return createResponse(request, ResponseCode.SUCCESS)
    },
  ]
}
