/** A master and a slave: the copy, what each answers, and logs that differ. */
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { HaStatus } from '../../../../net/protocol/ha-status.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { BrokerPair } from '../../../helpers/broker-pair.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { useGlobalTimers } from '../../../helpers/product-timers.ts'
import { pullFields, sendFields } from '../../../helpers/running-standalone.ts'
import { until, whenBuilt } from '../../../helpers/until.ts'

const { SEND_MESSAGE_V2, PULL_MESSAGE, GET_BROKER_HA_STATUS, UPDATE_CONSUMER_OFFSET } = RequestCode

/** Sends messages with these bodies, and returns the codes of the answers. */
async function send(pair: BrokerPair, bodies: readonly string[], topic = 'T'): Promise<number[]> {
  const answers = bodies.map((body) =>
    pair.ask(pair.masterAddress, SEND_MESSAGE_V2, sendFields(topic), Buffer.from(body)),
  )
  return (await Promise.all(answers)).map(({ code }) => code)
}

const numbered = (name: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${name} ${index} ${'x'.repeat(index % 900)}`)

/** The contents of all files below a folder. Index files are named after the time. */
function contents(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /^\d+$/.test(entry.name))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)).toString('base64'))
}

async function expectEqualStores(pair: BrokerPair): Promise<void> {
  await pair.caughtUp()
  const { store } = pair.slave
  await Promise.all([whenBuilt(store), whenBuilt(pair.master.store)])
  await pair.slave.close()
  await pair.master.close()
  for (const part of ['commitlog', 'consumequeue', 'index']) {
    const [own, copied] = (['master', 'slave'] as const).map((name) => pair.path(name, part))
    expect(contents(copied!), part).toEqual(contents(own!))
  }
}

describe('a slave', () => {
  it('gets the whole log, over several segments, and the tables of its master', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    await send(pair, numbered('before', 3000))
    await pair.startSlave(['flushConsumerOffsetInterval=100'])
    await send(pair, numbered('after', 500), 'U')
    await pair.ask(pair.masterAddress, UPDATE_CONSUMER_OFFSET, {
      consumerGroup: 'readers',
      topic: 'T',
      queueId: 0,
      commitOffset: 17,
    })
    const offsets = pair.path('slave', 'config/consumerOffset.json')
    const topics = pair.path('slave', 'config/topics.json')
    await until(() => readFileSync(topics, 'utf8').includes('"U"'))
    await until(() => readFileSync(offsets, 'utf8').includes('17'))
    expect(pair.master.store.log.segments.count).toBeGreaterThan(1)
    await expectEqualStores(pair)
  })

  it('sends readers back to its master, serves them without it, and refuses senders', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    await send(pair, ['hello'])
    const { listenAddress } = await pair.startSlave()
    await pair.caughtUp()
    const pull = () => pair.ask(listenAddress, PULL_MESSAGE, pullFields('T', { maxMsgNums: 1 }))
    await expect.poll(async () => (await pull()).body.toString()).toContain('hello')
    expect((await pull()).extFields.get('suggestWhichBrokerId')).toBe('0')
    const pullFrom = (queueOffset: number) =>
      pair.ask(listenAddress, PULL_MESSAGE, pullFields('T', { queueOffset, subVersion: 1 }))
    expect((await pullFrom(1)).code).toBe(ResponseCode.PULL_RETRY_IMMEDIATELY)
    // The master may have had more messages than this slave, so nobody is told to go back.
    expect((await pullFrom(5)).code).toBe(ResponseCode.PULL_RETRY_IMMEDIATELY)
    await pair.master.close()
    await expect.poll(async () => (await pullFrom(1)).code).toBe(ResponseCode.PULL_NOT_FOUND)
    const ahead = await pullFrom(5)
    expect(ahead.code).toBe(ResponseCode.PULL_NOT_FOUND)
    expect(ahead.extFields.get('nextBeginOffset')).toBe('5')
    expect((await pull()).extFields.get('suggestWhichBrokerId')).toBe('1')
    const sent = await pair.ask(listenAddress, SEND_MESSAGE_V2, sendFields('T'), Buffer.from('x'))
    expect(sent.code).toBe(ResponseCode.SYSTEM_BUSY)
    expect(sent.remark).toContain('[REJECTREQUEST]')
  })

  it('has the last messages when its master was closed in order', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    await pair.startSlave()
    await pair.inSync()
    await send(pair, numbered('last', 300))
    const { store } = pair.master
    await pair.master.close()
    expect(pair.slave.store.log.writtenOffset).toBe(store.log.writtenOffset)
  })

  it('is shown with its place by haStatus, on both sides', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    const { listenAddress } = await pair.startSlave()
    await send(pair, ['hello'])
    await pair.caughtUp()
    const end = pair.master.store.log.writtenOffset
    const status = async (address: string) =>
      decodeBody(HaStatus, (await pair.ask(address, GET_BROKER_HA_STATUS, {})).body)
    await expect
      .poll(() => status(pair.masterAddress))
      .toMatchObject({
        master: true,
        masterCommitLogMaxOffset: end,
        inSyncSlaveNums: 1,
        haConnectionInfo: [{ slaveAckOffset: end, diff: 0, inSync: true, transferFromWhere: end }],
      })
    expect(await status(listenAddress)).toMatchObject({
      master: false,
      haClientRuntimeInfo: { maxOffset: end, activated: true },
    })
  })
})

describe('a SYNC_MASTER', () => {
  it('says that no slave is there, and then acknowledges what its slave has', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster(['brokerRole=SYNC_MASTER'])
    expect(problemCodes(pair.master.healthChecks())).toEqual(['REPLICAS_TOO_FEW'])
    const alone = await pair.ask(pair.masterAddress, SEND_MESSAGE_V2, sendFields('T'))
    expect(alone.code).toBe(ResponseCode.SLAVE_NOT_AVAILABLE)
    expect(alone.remark).toContain('1 needed (inSyncReplicas), 0 connected')
    expect(alone.extFields.get('queueOffset')).toBe('0')
    await pair.startSlave()
    await pair.caughtUp()
    const codes = await send(pair, numbered('safe', 200))
    expect(new Set(codes)).toEqual(new Set([ResponseCode.SUCCESS]))
    expect(problemCodes(pair.master.healthChecks())).toEqual([])
    // Each of them was on the slave before its answer came.
    expect(pair.slave.store.log.writtenOffset).toBe(pair.master.store.log.writtenOffset)
  })
})

describe('logs that differ', () => {
  it('are equal again after the slave has removed what its master does not have', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    await send(pair, numbered('common', 1500))
    await pair.startSlave()
    await pair.caughtUp()
    // Both go on alone: the slave as a master, as after a wrong failover.
    await pair.slave.close()
    await send(pair, numbered('right', 100))
    await pair.master.close()
    const lost = pair.path('master', '')
    const kept = `${lost}-kept`
    renameSync(lost, kept)
    renameSync(pair.path('slave', ''), lost)
    await pair.startMaster()
    await send(pair, numbered('wrong', 2500))
    await pair.master.close()
    renameSync(lost, pair.path('slave', ''))
    renameSync(kept, lost)

    await pair.startMaster()
    await pair.startSlave()
    await pair.caughtUp()
    expect(pair.log.join('\n')).toContain("are not the master's: they are removed")
    expect(readdirSync(pair.path('slave', 'agena')).join()).toContain('cut-')
    await expectEqualStores(pair)
  })

  it('have nothing in common after the disk of the master was replaced', async () => {
    await using pair = new BrokerPair()
    await pair.startMaster()
    await send(pair, numbered('old', 100))
    await pair.startSlave()
    await pair.caughtUp()
    await pair.slave.close()
    await pair.master.close()
    rmSync(pair.path('master', ''), { recursive: true })
    await pair.startMaster()
    await send(pair, numbered('new', 10))
    await pair.startSlave()
    await pair.caughtUp()
    expect(pair.log.join('\n')).toContain("has nothing in common with the master's")
    await expectEqualStores(pair)
  })
})

it('a master whose store is destroyed sends no more of its log', async () => {
  await using pair = new BrokerPair()
  await pair.startMaster(['brokerRole=ASYNC_MASTER'])
  await pair.startSlave()
  await send(pair, ['copied'])
  await pair.caughtUp()
  const gathered: (() => void)[] = []
  {
    const original = setTimeout
    using _timers = vi.spyOn(globalThis, 'setTimeout').mockImplementation((work, waitMs) => {
      if (!String(work).includes('#push()')) return original(work, waitMs)
      return original(() => gathered.push(work), waitMs)
    })
    using _product = useGlobalTimers()
    await send(pair, ['gathered'])
  }
  await until(() => gathered.length > 0)
  await pair.master.store.destroy(new Error('killed'))
  expect(gathered[0]).not.toThrow()
})
