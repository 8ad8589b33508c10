/**
 * Goal: access control gets stricter while clients are connected, and nobody passes by what was
 * allowed before.
 * Method: producers that stay connected to a broker whose settings change.
 */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import {
  type BrokerConfig,
  parseBrokerConfig,
} from '../../../../net/broker/options/broker-config.ts'
import { SETTINGS, settingsDifference } from '../../../../net/broker/options/settings-table.ts'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { Producer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

const ADMIN = { accessKey: 'admin', secretKey: 'admin-password' }
const ALICE = { accessKey: 'alice', secretKey: 'alice-password' }
const REFUSED = { responseCode: ResponseCode.NO_PERMISSION }

test('report becomes enforce, and a shorter whitelist counts at once', async () => {
  await using running = await RunningStandalone.start({
    accessControl: 'report',
    authorizationWhitelist: [RequestCode.SEND_MESSAGE_V2],
    initAuthenticationUser: ADMIN,
    innerClientCredentials: ADMIN,
  })
  const { broker, brokerAddress, nameServerAddress } = running.server
  const nameServers = [nameServerAddress]
  await using admin = new AdminClient({ nameServers, credentials: ADMIN })
  const alice = { username: 'alice', password: ALICE.secretKey }
  await admin.access.createUser(brokerAddress, {
    ...alice,
    userType: 'Normal',
    userStatus: 'enable',
  })
  const options = {
    nameServers,
    group: 'writers',
    logger: silentLogger,
    retryCountMax: 0,
  }
  await using nobody = await Producer.start(options)
  await using user = await Producer.start({ ...options, credentials: ALICE })
  const send = (producer: Producer) => producer.send({ topic: 'T', body: 'one' })

  await send(nobody)
  await admin.brokers.updateConfig(brokerAddress, new Map([['accessControl', 'enforce']]))
  await expect(send(nobody)).rejects.toMatchObject(REFUSED)
  await send(user)
  await broker.configure({ authorizationWhitelist: [] })
  await expect(send(user)).rejects.toMatchObject(REFUSED)
  await expect(broker.configure({ accessControl: 'off' })).rejects.toThrow(
    'accessControl is read at start only',
  )
})

test('only a start turns access control on or off', () => {
  const [off, report, enforce] = (['off', 'report', 'enforce'] as const).map((accessControl) => {
    return parseBrokerConfig({ defaults: { accessControl } }).config
  }) as [BrokerConfig, BrokerConfig, BrokerConfig]
  const changed = settingsDifference({ started: report, running: [report], next: enforce })
  expect(changed).toMatchObject({ changed: ['accessControl=enforce'], needRestart: [] })
  // The first reading was not applied.
  const refused = settingsDifference({ started: off, running: [enforce], next: report })
  expect(refused.changed).toEqual([])
  expect(refused.needRestart).toContain('accessControl')
})

test('no request changes a declared user', () => {
  for (const key of ['initAuthenticationUser', 'innerClientAuthenticationCredentials']) {
    const change = () => SETTINGS.readChanges(new Map([[key, '']]), {}, [])
    expect(change).toThrow(`${key} cannot be changed by request`)
  }
})
