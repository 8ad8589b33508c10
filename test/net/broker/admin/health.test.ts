/** Goal: everybody learns whether a broker works, and why not. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { StoreError } from '../../../../engine/base/errors.ts'
import { registrationCheck } from '../../../../net/broker/registration/registration-check.ts'
import { ReportedHealth } from '../../../../net/cli/health/reported-health.ts'
import { failuresOf, Health } from '../../../../net/protocol/health.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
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
  await running.server.configure({ brokerPermission: 2 })
  expect(problemCodes((await health()).checks)).toEqual(['NO_READ_PERMISSION'])
  await running.server.configure({ brokerPermission: 4 })
  const readOnly = (await health()).checks
  expect(problemCodes(readOnly)).toEqual(['NO_WRITE_PERMISSION'])
  expect(readOnly[0]?.text).toBe('can write its log')
  const { store } = running.server.broker
  store.progress.notePause({ code: 'STORE_DISK_FULL', message: 'no room for an index file' })
  expect((await health()).checks[0]).toMatchObject({ code: 'QUEUES_PAUSED', isReady: true })
  const { log } = store
  log.reportShortage(new StoreError('STORE_SPACE_SHORT', 'not enough free disk space'))
  expect((await health()).checks[0]).toEqual({
    name: 'store',
    isHealthy: false,
    isReady: false,
    needsRestart: false,
    code: 'STORE_SPACE_SHORT',
    text: 'rejects messages: not enough free disk space',
  })
  log.refuse(new StoreError('STORE_IO_FAILED', 'cannot write'))
  expect((await health()).checks[0]).toMatchObject({ isHealthy: false, needsRestart: true })
})

test.each([
  [[], true, true, 'registers with no name server'],
  [['', ''], true, true, 'is registered with 2 name servers'],
  [['', 'no answer'], false, true, 'is registered with 1 of 2 name servers: no answer'],
  [['no answer'], false, false, 'is registered with 0 of 1 name server: no answer'],
])('registration failures %j', (failures, isHealthy, isReady, text) => {
  expect(registrationCheck(failures)).toMatchObject({ isHealthy, isReady, text })
})

test('a silent event loop is not ready, and then not live, except in recovery', () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => now.mockRestore())
  const health = new ReportedHealth()
  const after = (ms: number) => {
    now.mockReturnValue(performance.now() + ms)
    return failuresOf(health.checks).map(({ code, needsRestart }) => [code, needsRestart])
  }
  expect(after(HOUR_MS)).toEqual([['SERVER_STARTING', false]])
  health.report([])
  expect(after(2_999)).toEqual([])
  expect(after(1)).toEqual([['EVENT_LOOP_BLOCKED', false]])
  expect(after(12_000)).toEqual([['EVENT_LOOP_BLOCKED', true]])
  health.report([])
  expect(after(0)).toEqual([])
})
