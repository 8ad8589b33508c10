/** Masters that a slave cannot copy, or not at once, and slaves that are closed at any time. */
import { once } from 'node:events'
import { existsSync, renameSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { expect, it } from 'vitest'
import { Broker } from '../../../../net/broker/broker.ts'
import { Master } from '../../../../net/broker/replication/master.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import { freeBrokerPort } from '../../../../scripts/java/free-ports.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'

async function send(pair: BrokerPair, bodies: readonly Buffer[]): Promise<void> {
  for (const body of bodies) {
    const fields = sendFields('T')
    const { code } = await pair.ask(pair.masterAddress, RequestCode.SEND_MESSAGE_V2, fields, body)
    expect(code).toBe(0)
  }
}

it('refuses a slave as its master', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster()
  const { listenAddress } = await pair.startSlave()
  const other = pair.startBroker('other', [`slaveOf=${listenAddress}`])
  await expect(other).rejects.toMatchObject({
    code: 'REPLICATION_REFUSED',
    message: `${listenAddress} is a slave itself: name its master instead`,
  })
  // The operator cannot name another master than the elected one.
  await using client = new RemotingClient()
  const elected = new Master({ slaveOf: '', haMasterAddress: '' }, client)
  elected.note({ masterAddr: listenAddress })
  await expect(elected.settings()).rejects.toThrow(/is a slave at present$/)
})

it('starts without its master, but not as the slave of another one', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(['brokerName=first'])
  await pair.startSlave()
  await pair.slave.close()
  await pair.master.close()
  await pair.startSlave()
  expect(pair.slave.config.brokerName).toBe('first')
  await pair.slave.close()
  const other = `127.0.0.1:${await freeBrokerPort()}`
  await expect(pair.startSlave([`slaveOf=${other}`])).rejects.toMatchObject({
    code: 'REPLICATION_MASTER_UNKNOWN',
    message: expect.stringContaining(`(this store is a copy of ${pair.masterAddress})`),
  })
})

it('says which name it had when it starts as a master of another one', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(['brokerName=first'])
  const { config } = await pair.startSlave()
  await pair.slave.close()
  const log: string[] = []
  const note = (text: string) => void log.push(text)
  const role = {
    brokerRole: 'ASYNC_MASTER',
    brokerId: 0,
    slaveOf: '',
    brokerName: 'second',
  } as const
  const logger = { info: () => undefined, warn: note, error: note }
  await using master = await Broker.start({ ...config, ...role }, { logger })
  expect(master.config.brokerName).toBe('second')
  expect(log.join()).toContain('only with brokerName=first')
})

it('keeps its log while the one of its master is empty, and then takes the new one', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster()
  await send(pair, [Buffer.from('old')])
  await pair.startSlave()
  await pair.caughtUp()
  await pair.master.close()
  renameSync(pair.path('master', ''), pair.path('master', '../unmounted'))
  await pair.startMaster([`mappedFileSizeCommitLog=${2 * 1024 * 1024}`])
  await until(() => pair.log.some((line) => line.includes("the master's log is empty")))
  expect(pair.slave.store.log.writtenOffset).toBeGreaterThan(0)
  await send(pair, [Buffer.from('the first one here')])
  await pair.caughtUp()
  expect(pair.slave.store.log.segments.segmentBytes).toBe(2 * 1024 * 1024)
})

it('finishes the change of a log that was interrupted', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster()
  await send(pair, [Buffer.from('one'), Buffer.from('two')])
  await pair.startSlave()
  await pair.caughtUp()
  await pair.slave.close()
  // As after a kill amid the change: the log is gone, but not what was built from it.
  const { segmentBytes } = pair.master.store.log.segments
  const change = { divergence: { kind: 'restart', offset: 0 }, segmentBytes }
  writeFileSync(pair.path('slave', 'agena/log-change.json'), JSON.stringify(change))
  renameSync(pair.path('slave', 'commitlog'), pair.path('slave', 'agena/moved'))
  await pair.startSlave()
  await pair.caughtUp()
  expect(existsSync(pair.path('slave', 'agena/log-change.json'))).toBe(false)
})

it('can be closed while it connects to a master that does not answer', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster()
  await pair.startSlave()
  await pair.slave.close()
  await pair.master.close()
  // Accepts connections, and says nothing.
  const silent = createServer()
  silent.listen(Number(pair.masterAddress.split(':')[1]), '127.0.0.1')
  await once(silent, 'listening')
  const sockets: { destroy(): void }[] = []
  // The slave may reset its connection.
  silent.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)))
  const started = pair.startSlave()
  await until(() => sockets.length > 0)
  await started
  await pair.slave.close()
  expect(pair.slave.status).toBe('closed')
  for (const socket of sockets) socket.destroy()
  silent.close()
})

it('needs the port for slaves when it waits for them', async () => {
  await using pair = new BrokerPair()
  const taken = createServer()
  taken.listen(0, '127.0.0.1')
  await once(taken, 'listening')
  const { port } = taken.address() as { port: number }
  const start = (role: string) =>
    pair.startBroker(role, [`haListenPort=${port}`, `brokerRole=${role}`])
  const alone = await start('ASYNC_MASTER')
  expect(alone.status).toBe('open')
  await expect(start('SYNC_MASTER')).rejects.toMatchObject({ code: 'REMOTING_LISTEN_FAILED' })
  taken.close()
})
