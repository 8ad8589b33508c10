/** Commands that start slaves: real processes and signals, stores in temporary folders. */

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { ETCD_MISSING } from '../../../helpers/etcd-server.ts'
import { probe } from '../../../helpers/problem-codes.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'

const SMALL = ['--set', 'mappedFileSizeCommitLog=1048576', '--set', 'maxIndexNum=1000']

let folder: TemporaryFolder
beforeEach(() => {
  folder = temporaryFolder('replicas')
})
afterEach(() => folder[Symbol.dispose]())

async function send(namesrv: string, body: string): Promise<void> {
  const words = ['produce', '-n', namesrv, '-t', 'Copied']
  const { exitCode, stderr } = await runAgena(words, { input: `${body}\n` })
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: 'sent 1 message to Copied\n' })
}

test('--replicas starts a master, which comes back after a kill, and a slave', async () => {
  const free = ['--namesrv-port', '0', '--broker-port', '0']
  const sync = ['--set', 'brokerRole=SYNC_MASTER', '--set', 'slaveTimeout=10000']
  const words = ['standalone', '--replicas', '1', '--data', 'data', ...free, ...sync, ...SMALL]
  await using server = new AgenaProcess(words, { cwd: folder.path })
  const { namesrv = '', ...facts } = await server.ready()
  await send(namesrv, 'first')
  process.kill(Number(facts['broker-pid']), 'SIGKILL')
  await server.printed(/master is ready again/)
  await server.printed(/master: slave .* replicates from offset [1-9]/)
  await send(namesrv, 'second')
  const { exitCode, stderr } = await server.stop('SIGINT')
  expect(exitCode, stderr).toBe(0)
  // The stores are complete, so a broker without slaves and one of the slave's data can start.
  for (const data of ['data', 'data/replica-1']) {
    const { stdout } = await runAgena(['store', 'verify', join(folder.path, data)])
    expect(stdout).toMatch(/\b2 records/)
  }
})

test('--replicas prints ready only when its slave replicates', async () => {
  const free = ['--namesrv-port', '0', '--broker-port', '0', '--health-port', '0']
  const closed = ['--set', 'brokerRole=SYNC_MASTER', '--set', 'haAllowedHosts=127.0.0.2']
  const words = ['standalone', '--replicas', '1', '--data', 'data', ...free, ...closed, ...SMALL]
  await using server = new AgenaProcess(words, { cwd: folder.path })
  const [, master = ''] = await server.printed(/\(0\) at (\S+) registered/)
  await server.printed(/replica-1: registered with name server/)
  await sleep(1000)
  expect(server.stdout).not.toContain('agena ready')
  const admit = ['updateBrokerConfig', '-b', master, '-k', 'haAllowedHosts', '-v', '127.0.0.1']
  expect(await callAgena(['admin', ...admit])).toMatchObject({ exitCode: 0 })
  expect(await probe((await server.ready())['health']!, 'ready')).toEqual([200])
})

test.skipIf(ETCD_MISSING !== '')(`--cluster replaces a killed master${ETCD_MISSING}`, async () => {
  const free = ['--namesrv-port', '0', '--broker-port', '0', '--health-port', '0']
  const words = ['standalone', '--cluster', '3', '--data', 'data', ...free, ...SMALL]
  await using server = new AgenaProcess(words, { cwd: folder.path })
  const { namesrv = '', ...facts } = await server.ready()
  expect(await probe(facts['health']!, 'ready')).toEqual([200])
  await send(namesrv, 'first')
  const [, master = ''] = await server.printed(/broker \d \(([^)]+)\) is the master in epoch 1/)
  const place = facts['brokers']!.split(',').indexOf(master)
  process.kill(Number(facts['broker-pids']!.split(',')[place]), 'SIGKILL')
  await server.printed(/is the master in epoch 2/)
  await send(namesrv, 'second')
  const { exitCode, stderr } = await server.stop('SIGINT')
  expect(exitCode, stderr).toBe(0)
})

test.each([
  ['without its master', ['broker', '--slave-of', '127.0.0.1:1'], 'never responded'],
  ['with shards', ['broker', '--slave-of', '127.0.0.1:1', '--shards', '2'], 'a SLAVE replicates'],
  ['with a name server of its own', ['standalone', '--set', 'slaveOf=127.0.0.1:1'], 'agena broker'],
])('a slave does not start %s', async (_, words, message) => {
  const { exitCode, stderr } = await runAgena([...words, '--data', join(folder.path, 'data')])
  expect(exitCode).toBe(1)
  expect(stderr).toContain(message)
})
