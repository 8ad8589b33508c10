/**
 * Goal: the light queues, lite offsets and topic layouts of earlier releases keep their meaning.
 * Method: this version opens test/fixtures/store-agena/VERSION-layouts.
 */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { javaHash } from '../../../../engine/format/java-hash.ts'
import { messagesIn } from '../../../../engine/format/stored-message.ts'
import { jumpHash } from '../../../../net/protocol/jump-hash.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { callAgena } from '../../../helpers/called-agena.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import { unlessGate } from '../../../helpers/rotation.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { GrpcClient } from '../../grpc/grpc-client.ts'
import { CHATS, CONSUMED_COUNT, DOOR, fixtureOf, PARTNER, startBroker } from './fixture.ts'

async function consume(namesrv: string, name: string, count: number): Promise<string[]> {
  const words = ['-t', 'Chats', '-g', 'gateways', '--lite-topic', name, '--count', `${count}`]
  const { stdout } = await callAgena(['consume', '-n', namesrv, ...words])
  return stdout.trimEnd().split('\n')
}

describe.each([...unlessGate('stopped'), 'killed'])('a %s broker of 0.5.0', (end) => {
  const unpack = (folder: string) => unpackFolder(join(fixtureOf('0.5.0'), end), folder)

  test.each(['disk', 'tier'])('continues its light queues from its %s', async (source) => {
    using folder = temporaryFolder('released-layouts')
    await unpack(folder.path)
    if (source === 'tier') rmSync(join(folder.path, 'data'), { recursive: true })
    await using running = await startBroker(folder.path)

    const unread = CHATS.ann.slice(CONSUMED_COUNT)
    expect(await consume(running.namesrv, 'ann', unread.length)).toEqual(unread)
    expect(await consume(running.namesrv, 'bo', CHATS.bo.length)).toEqual(CHATS.bo)
    await using member = new RawMember(running.brokers[0]!, 'one')
    const { body } = await member.ask(RequestCode.PULL_MESSAGE, pullFields(DOOR.queue))
    expect([...messagesIn(body)].map((message) => message.body.toString())).toEqual(DOOR.bodies)
  })

  test('keeps the message groups of an absent broker in place', async () => {
    using folder = temporaryFolder('released-layouts')
    await unpack(folder.path)
    await using running = await startBroker(folder.path)
    using client = new GrpcClient(running.brokers[0])
    for (const messageGroup of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']) {
      const { status } = await client.send('Payments', 'body', { messageGroup })
      const isOfPartner = jumpHash(javaHash(messageGroup), 4) >= 2
      expect(status.code).toBe(isOfPartner ? 'HA_NOT_AVAILABLE' : 'OK')
      expect(String(status.message).includes(PARTNER.name)).toBe(isOfPartner)
    }
  })
})
