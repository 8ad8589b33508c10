/** The log is copied over an encrypted connection, and never over a plain one. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

let issuer: Issuer
let settings: readonly string[]

beforeAll(async () => {
  issuer = await Issuer.make()
  const { certPath, keyPath } = await issuer.issue('broker')
  settings = [
    `tls.server.certPath=${certPath}`,
    `tls.server.keyPath=${keyPath}`,
    `tls.server.trustCertPath=${issuer.caPath}`,
    'tls.server.need.client.auth=optional',
    `tls.client.trustCertPath=${issuer.caPath}`,
    'tls.ha.enable=true',
  ]
})
afterAll(() => issuer[Symbol.asyncDispose]())

test('an encrypted slave gets the log, and a plain one does not', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(settings)
  const send = async (body: string) => {
    const answer = await pair.ask(
      pair.masterAddress,
      RequestCode.SEND_MESSAGE_V2,
      sendFields('T'),
      Buffer.from(body),
    )
    expect(answer.code).toBe(0)
  }
  await send('x'.repeat(100_000))
  await pair.startSlave()
  await until(() => pair.log.some((line) => line.includes('replication stalled')))
  await pair.slave.close()
  await pair.startSlave(settings)
  await send('y')
  await pair.caughtUp()
  expect(pair.slave.store.log.writtenOffset).toBeGreaterThan(100_000)
})
