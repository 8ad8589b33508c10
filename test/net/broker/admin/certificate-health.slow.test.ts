/**
 * Goal: servers warn before a certificate expires, and are healthy again after its renewal.
 * Method: certificates from `openssl`, and a clock that is set days ahead.
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { Health } from '../../../../net/protocol/health.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { loadTls } from '../../../../net/remoting/tls/load-tls.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { REQUEST_TIMEOUT_MS, requestOf } from '../../../helpers/request-of.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

const DAY_MS = 86_400_000
const realNow = Date.now

afterEach(() => vi.restoreAllMocks())

function setDay(day: number) {
  vi.spyOn(Date, 'now').mockImplementation(() => realNow() + Math.round(day * DAY_MS))
}

async function serverFiles(issuer: Issuer, days: number) {
  const { certPath, keyPath } = await issuer.issue('broker', { days })
  return { serverCertPath: certPath, serverKeyPath: keyPath }
}

test.each([
  { days: 365, calmDay: 343, warningDay: 345 },
  { days: 2, calmDay: 1.4, warningDay: 1.6 },
])('both servers report the end of a certificate for $days days', async (times) => {
  await using issuer = await Issuer.make()
  await using running = await RunningStandalone.start({
    tls: await serverFiles(issuer, times.days),
  })
  const { server } = running
  const codesOn = (day: number) => {
    setDay(day)
    return problemCodes(server.healthChecks())
  }
  expect(codesOn(-1)).toEqual(['CERTIFICATE_NOT_YET_VALID', 'CERTIFICATE_NOT_YET_VALID'])
  expect(codesOn(times.calmDay)).toEqual([])
  expect(codesOn(times.warningDay)).toEqual(['CERTIFICATE_EXPIRING', 'CERTIFICATE_EXPIRING'])
  expect(codesOn(times.days + 1)).toEqual(['CERTIFICATE_EXPIRED', 'CERTIFICATE_EXPIRED'])
  expect(server.healthChecks().filter(({ isReady }) => !isReady)).toEqual([])
  await using client = new RemotingClient()
  for (const address of [server.nameServerAddress, server.brokerAddress]) {
    const request = requestOf(RequestCode.GET_HEALTH, {})
    const { body } = await client.invoke(address, request, REQUEST_TIMEOUT_MS)
    expect(problemCodes(decodeBody(Health, body).checks)).toEqual(['CERTIFICATE_EXPIRED'])
  }
})

test('the log has each stage once, and a renewal ends the problem', async () => {
  await using issuer = await Issuer.make()
  const lines: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => void lines.push(line) }
  const tls = await loadTls(await serverFiles(issuer, 90), logger)
  await using _open = { [Symbol.asyncDispose]: () => tls.close() }
  setDay(80)
  await expect.poll(() => lines).toHaveLength(1)
  setDay(91)
  await expect.poll(() => lines).toHaveLength(2)
  await serverFiles(issuer, 365)
  await expect.poll(() => tls.expiry()).toBeUndefined()
  expect(lines).toEqual([
    expect.stringMatching(/broker\.pem expires at 20/),
    expect.stringMatching(/broker\.pem expired at 20/),
  ])
})

test('a file of issuers expires with the last of them', async () => {
  await using issuer = await Issuer.make()
  const { serverCertPath } = await serverFiles(issuer, 90)
  appendFileSync(issuer.caPath, readFileSync(serverCertPath))
  const options = { clientEnable: true, clientTrustCertPath: issuer.caPath }
  const tls = await loadTls(options, silentLogger)
  await tls.close()
  setDay(10)
  expect(tls.expiry()).toBeUndefined()
  setDay(91)
  expect(tls.expiry()?.text).toMatch(/ca\.pem expired/)
})
