/**
 * Goal: no message group moves while a broker is down, whatever the other one has seen or lost.
 * Method: two brokers in this process, of which `b` restarts, and raw gRPC sends to that one.
 */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { javaHash } from '../../../engine/format/java-hash.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { jumpHash } from '../../../net/protocol/jump-hash.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { closeAfterTest } from '../remoting/opened.ts'
import { createTopic } from './broker-setup.ts'
import { GrpcClient } from './grpc-client.ts'

const topic = 'Orders'
const GROUPS = Array.from({ length: 16 }, (_, at) => `order-${at}`)
const GROUPS_OF_B = GROUPS.filter((group) => jumpHash(javaHash(group), 8) >= 4)

/** Leaves both brokers stopped. No gRPC client has connected so far. */
async function prepare(folder: string) {
  const namesrvAddresses = [closeAfterTest(await NameServer.start({ port: 0 })).address]
  const start = async (brokerName: string) => {
    const dataDirectory = join(folder, brokerName)
    const running = await RunningStandalone.start(
      { brokerName, namesrvAddresses },
      { dataDirectory },
    )
    // Otherwise it asks its own name server first.
    await running.server.broker.configure({ namesrvAddresses })
    return running
  }
  const path = join(folder, 'b/agena/topic-layouts.json')
  const saved = () => expect.poll(() => readFileSync(path, 'utf8'))
  await using a = await start('a')
  await using b = await start('b')
  await createTopic(b, 'FIFO', { topic })
  await saved().toContain(topic)
  await createTopic(a, 'FIFO', { topic })
  await saved().toContain('"a"')
  const forget = () => {
    for (const file of [path, `${path}.bak`]) rmSync(file)
  }
  return { start, saved, forget }
}

async function acceptedAt({ server }: RunningStandalone, name = topic): Promise<string[]> {
  using client = new GrpcClient(server.grpcAddress)
  const sent = await Promise.all(
    GROUPS.map((messageGroup) => client.send(name, 'body', { messageGroup })),
  )
  return GROUPS.filter((_, at) => sent[at].status.code === 'OK')
}

test('the layout of a quiet topic outlasts a restart, until the absence is too long', async () => {
  using folder = temporaryFolder()
  const { start, saved } = await prepare(folder.path)
  await using b = await start('b')
  expect(await acceptedAt(b)).toEqual(GROUPS_OF_B)
  await b.server.broker.configure({ grpcAbsentBrokerMs: 1 })
  await expect.poll(() => acceptedAt(b)).toEqual(GROUPS)
  await saved().not.toContain('"a"')
})

test.each(['returns', 'stays away'])(
  'an unknown layout rejects message groups until the missing broker %s',
  async (end) => {
    using folder = temporaryFolder()
    const { start, forget } = await prepare(folder.path)
    forget()
    await using b = await start('b')
    expect(await acceptedAt(b)).toEqual([])
    expect(await acceptedAt(b, await createTopic(b, 'FIFO'))).toEqual(GROUPS)
    await using _a = end === 'returns' ? await start('a') : undefined
    if (end === 'stays away') await b.server.broker.configure({ grpcAbsentBrokerMs: 1 })
    await expect.poll(() => acceptedAt(b)).toEqual(GROUPS)
  },
)

test('a store without layouts gets them at its start', async () => {
  using folder = temporaryFolder()
  const { start, saved, forget } = await prepare(folder.path)
  forget()
  await using a = await start('a')
  await using b = await start('b')
  await saved().toContain('"a"')
  await a.server.broker.close()
  expect(await acceptedAt(b)).toEqual(GROUPS_OF_B)
})
