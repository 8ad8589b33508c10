/** `agena health`: a sentence and an exit code. */

import { expect, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { runAgena } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'

test('the exit code says whether all is well, and whether a restart may help', async () => {
  await using running = await RunningStandalone.start({
    // The next look at the disk would find room again.
    store: { cleanResourceIntervalMs: 3_600_000 },
  })
  const { brokerAddress, nameServerAddress } = running.server
  const all = await runAgena(['health', '-n', nameServerAddress])
  expect(all).toMatchObject({ exitCode: 0, stderr: '' })
  expect(all.stdout).toMatch(/^healthy: 1 name server responds; broker .* accepts messages, .*\n$/)

  const shortage = new StoreError('STORE_SPACE_SHORT', 'not enough free disk space')
  running.server.broker.store.log.reportShortage(shortage)
  const of = ['health', '--broker', brokerAddress]
  const json = await callAgena([...of, '--json'])
  expect(json.exitCode).toBe(1)
  expect(JSON.parse(json.stdout)).toMatchObject({
    isHealthy: false,
    servers: [{ kind: 'broker', address: brokerAddress }],
  })
  expect((await callAgena([...of, '--liveness'])).exitCode).toBe(0)

  await running.server.close()
  const gone = await runAgena([...of, '--liveness'])
  expect(gone.exitCode).toBe(1)
  expect(gone.stdout).toMatch(/^unhealthy: broker \S+ does not respond: /)
})
