/** `agena health` with its sentence and exit code, and the probes over HTTP. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { StoreError } from '../../../engine/base/errors.ts'
import { AGENA_VERSION } from '../../../engine/base/version.ts'
import { Health } from '../../../net/protocol/health.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import { Broker, NameServer, parseBrokerConfig } from '../../../net/standalone/index.ts'
import { freePort } from '../../../scripts/java/free-ports.ts'
import { AgenaProcess, runAgena } from '../../helpers/agena-process.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { probe } from '../../helpers/problem-codes.ts'
import { RunningStandalone, SMALL_STORE } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const WAIT = { timeout: 20_000 }

test('the exit code says whether all is well, and whether a restart may help', async () => {
  await using running = await RunningStandalone.start({
    // The next look at the disk would find room again.
    store: { cleanResourceIntervalMs: 3_600_000 },
  })
  const { brokerAddress, nameServerAddress } = running.server
  const all = await runAgena(['health', '-n', nameServerAddress])
  expect(all).toMatchObject({ exitCode: 0, stderr: '' })
  expect(all.stdout).toMatch(/^healthy: 1 name server responds; broker .* accepts messages, .*\n$/)

  const swapped = await callAgena(['health', '-n', brokerAddress])
  expect(swapped.exitCode).toBe(1)
  expect(swapped.stdout).toMatch(/^unhealthy: name server .* use --broker \(SERVER_UNREACHABLE\)/)
  const noBroker = await callAgena(['health', '--broker', nameServerAddress])
  expect(noBroker.stdout).toBe('healthy: 1 name server responds\n')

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

test('the name server of a standalone is not healthy before its broker', async () => {
  await using nameServer = await NameServer.start({ port: 0, hasOwnBrokers: true })
  expect(await callAgena(['health', '-n', nameServer.address])).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('(BROKER_MISSING)'),
  })
})

test('a broker that has left is missed, also after a restart of the name server', async () => {
  using folder = temporaryFolder('health')
  await using first = await NameServer.start({ port: await freePort() })
  const { address, port } = first
  const start = (brokerName: string) => {
    const storeDirectory = join(folder.path, brokerName)
    const own = { brokerName, storeDirectory, listenPort: 0, grpcServerEnable: false }
    const defaults = { ...own, namesrvAddresses: [address], store: SMALL_STORE }
    return Broker.start(parseBrokerConfig({ defaults }).config)
  }
  const health = async (...words: string[]) => {
    const { exitCode, stdout } = await callAgena(['health', '-n', address, ...words])
    return `${exitCode} ${stdout.trim()}`
  }
  await using logs = await start('logs')
  await using _orders = await start('orders')
  await expect
    .poll(() => health(), WAIT)
    .toBe('0 healthy: 1 name server responds; 2 brokers respond')
  await logs.close()
  const missing = '1 unhealthy: broker logs is missing (BROKER_MISSING)'
  await expect.poll(() => health(), WAIT).toBe(missing)
  expect(await health('--liveness')).toMatch(/^0 healthy/)

  await first.close()
  await using restarted = await NameServer.start({ port })
  await expect.poll(() => health(), WAIT).toBe(missing)
  const forget = async (name: string) =>
    (await callAgena(['health', '-n', address, '--forget', name])).stderr
  expect(await forget('log')).toBe(
    'nothing to forget: no broker named "log" is known\n' +
      'brokers still remove that name from their topic layouts\n',
  )
  expect(await forget('orders')).toBe('')
  const absent = `127.0.0.1:${await freePort()}`
  expect(
    await callAgena(['health', '-n', `${absent};${address}`, '--forget', 'logs']),
  ).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(`${absent} has not forgotten logs`),
  })
  await restarted.close()
  await using second = await NameServer.start({ port })
  await expect.poll(() => health(), WAIT).toMatch(/^0 healthy.* accepts messages/)

  const few = '1 unhealthy: broker orders has only 1 of 2 replicas registered (BROKER_MISSING)'
  expect(await health('--expect', 'orders:2')).toBe(few)
  expect(await health('--expect', 'orders:0')).toBe('2 ')
  await second.configure({ expectedBrokers: ['orders:2'] })
  expect(await health()).toBe(few)
  await second.configure({ expectedBrokers: [] })
  await callAgena(['admin', 'wipeWritePerm', '-n', address, '-b', 'orders'])
  expect(await health()).toMatch(/^1 unhealthy: broker orders .*\(NO_WRITE_PERMISSION\)$/)
})

test('the probes respond while the event loop is blocked, in recovery and later', async () => {
  using folder = temporaryFolder('probes')
  const address = `127.0.0.1:${await freePort()}`
  const module = fileURLToPath(new URL('./blocking-server.js', import.meta.url))
  await using server = new AgenaProcess([address.split(':')[1]!, folder.path], { module })
  const release = (name: string) => writeFileSync(join(folder.path, name), '')
  await server.printed(/blocked until started/)
  expect(await probe(address, 'live')).toEqual([200])
  expect(await probe(address, 'ready')).toEqual([503, 'SERVER_STARTING'])
  expect(await probe(address, 'ready?for=consumers')).toEqual([503, 'SERVER_STARTING'])
  release('started')
  expect((await server.ready())['health']).toBe(address)
  await expect.poll(() => probe(address, 'ready'), WAIT).toEqual([200])
  server.child.kill('SIGUSR2')
  await expect.poll(() => probe(address, 'ready'), WAIT).toEqual([503, 'EVENT_LOOP_BLOCKED'])
  release('continued')
  await expect.poll(() => probe(address, 'ready'), WAIT).toEqual([200])

  const taken = await runAgena(['namesrv', '-p', '0', '--health-port', address.split(':')[1]!])
  expect(taken).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(/WEB_LISTEN_FAILED/) })
})

test('the probes and the command speak for all shards', async () => {
  using folder = temporaryFolder('health')
  const ports = ['--namesrv-port', '0', '--broker-port', '0', '--health-port', '0']
  const settings = ['brokerName=s', 'mappedFileSizeCommitLog=1048576', 'maxIndexNum=1000']
  const words = ['--data', folder.path, ...ports, ...settings.flatMap((one) => ['--set', one])]
  await using server = new AgenaProcess(['standalone', '--shards', '2', ...words])
  const { health = '', namesrv = '', brokers = '', ...facts } = await server.ready()
  expect(server.stderr).toContain(`Agena ${AGENA_VERSION} runs on`)
  const ready = () => probe(health, 'ready')
  await expect.poll(ready, WAIT).toEqual([200])

  // Each shard knows of the others, whatever a name server remembers.
  await using client = new RemotingClient()
  const request = createRequest(RequestCode.GET_HEALTH)
  const { body } = await client.invoke(brokers.split(',')[0]!, request, WAIT.timeout)
  expect(decodeBody(Health, body).expected).toContainEqual({ brokerName: 's-1', count: 1 })

  const pid = Number(facts['shard-pids']?.split(',')[1])
  process.kill(pid, 'SIGSTOP')
  try {
    await expect.poll(ready, WAIT).toEqual([503, 'EVENT_LOOP_BLOCKED'])
  } finally {
    process.kill(pid, 'SIGKILL')
  }
  await expect.poll(ready, WAIT).toEqual([503, expect.stringMatching(/SHARD_DOWN|STARTING/)])
  await expect.poll(ready, WAIT).toEqual([200])
  expect((await callAgena(['health', '-n', namesrv, '--wait', '20s'])).exitCode).toBe(0)
  expect((await server.stop()).exitCode).toBe(0)
})
