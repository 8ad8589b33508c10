/** Goal: everybody learns whether a broker works, and why not. */
import { expect, test } from 'vitest'
import { StoreError } from '../../../../engine/base/errors.ts'
import { registrationCheck } from '../../../../net/broker/registration/registration-check.ts'
import { Health } from '../../../../net/protocol/health.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

const HOUR_MS = 3_600_000

test('a broker with access control tells it without a signature', async () => {
  const password = { accessKey: 'admin', secretKey: 'secret' }
  await using running = await RunningStandalone.start({
    accessControl: 'enforce',
    initAuthenticationUser: password,
    innerClientCredentials: password,
    // The next look at the disk would find room again.
    store: { cleanResourceIntervalMs: HOUR_MS },
  })
  const health = async () =>
    decodeBody(Health, (await running.ask(RequestCode.GET_HEALTH, {})).body)
  expect((await health()).checks.map(({ isHealthy, name }) => [name, isHealthy])).toEqual([
    ['store', true],
    ['disk', true],
    ['registration', true],
  ])
  const { log } = running.server.broker.store
  log.reportShortage(new StoreError('STORE_SPACE_SHORT', 'not enough free disk space'))
  expect((await health()).checks[0]).toEqual({
    name: 'store',
    isHealthy: false,
    needsRestart: false,
    text: 'rejects messages: not enough free disk space',
  })
  log.refuse(new StoreError('STORE_IO_FAILED', 'cannot write'))
  expect((await health()).checks[0]).toMatchObject({ isHealthy: false, needsRestart: true })
})

test.each([
  [[], true, 'registers with no name server'],
  [['', ''], true, 'is registered with 2 name servers'],
  [['', 'no answer'], false, 'is registered with 1 of 2 name servers: no answer'],
])('registration failures %j', (failures, isHealthy, text) => {
  expect(registrationCheck(failures)).toMatchObject({ isHealthy, text })
})
