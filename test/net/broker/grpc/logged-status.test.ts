import { expect, test, vi } from 'vitest'
import { StoreError } from '../../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../../engine/base/limited-logger.ts'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { BrokerError } from '../../../../net/broker/base/broker-error.ts'
import { DEPOSED } from '../../../../net/broker/base/durability.ts'
import { loggedStatusOf } from '../../../../net/broker/grpc/gateway.ts'

test.each([
  ['a handover', 'warn', new BrokerError(DEPOSED.code, DEPOSED.remark)],
  ['a shutdown', 'warn', new StoreError('STORE_CLOSED', 'the store is closed')],
  ['a defect', 'error', new TypeError('not a function')],
])('a call that meets %s is logged at the level %s', (_, level, error) => {
  const write = vi.fn<() => void>()
  loggedStatusOf(error, new LimitedLogger({ ...silentLogger, [level]: write }))
  expect(write).toHaveBeenCalledOnce()
})
