/** Goal: light queues, lite topics and all offsets move from RocketMQ to Agena, back, and again. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Finding } from '../../net/cli/migrate/checks.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { callAgena } from '../helpers/called-agena.ts'
import { requestOf } from '../helpers/request-of.ts'
import { into, LITE_PARENT, lightClient, lite } from '../net/broker/light/light-client.ts'
import type { Ask } from '../net/broker/pop/pop-broker.ts'
import { describeSide } from './lane.ts'
import { Suite } from './suite.ts'

const [DOOR, DEVICE] = ['%LMQ%Home%door%', '%LMQ%GID@@@7']
const POLL = { timeout: 60_000 }

describeSide('agena', 'light queues in a store of Apache RocketMQ', () => {
  const suite = new Suite('java', { enableLmq: 'true', enableMultiDispatch: 'true' })

  async function check(settings: string, ...words: string[]): Promise<string> {
    const file = join(suite.scratch, 'checked.conf')
    await writeFile(file, settings)
    const given = ['-c', file, '-b', suite.cluster.broker, '--json', ...words]
    const findings: Finding[] = JSON.parse(
      (await callAgena(['migrate', 'check', ...given])).stdout,
    ).findings
    return findings.map(({ level, code, text }) => `${level} ${code} ${text}`).join('\n')
  }

  test('continue under either broker', async () => {
    await using client = new RemotingClient()
    const ask: Ask = (...request) =>
      client.invoke(suite.cluster.broker, requestOf(...request), POLL.timeout)
    const [home, chats] = [await lightClient({ ask }), await lightClient({ ask }, LITE_PARENT)]
    const reused = await lightClient({ ask }, LITE_PARENT)
    const ann = chats.liteName('ann')
    await chats.saveGroup({ attributes: { '+lite.bind.topic': chats.topic } })
    const readers = [
      [DOOR, DEVICE],
      [ann, chats.group],
      [home.topic, home.group],
    ] as const
    const sent: string[] = []
    /** Adds two messages to each queue, and consumes one. */
    const advance = async (): Promise<void> => {
      const count = sent.length / 2
      for (const [name, group] of count > 0 ? readers : [])
        expect(await home.committed(name, group)).toBe(count)
      await home.send(['a', 'b'], { ...into(DOOR), TAGS: '门' })
      await chats.send(['a', 'b'], lite('ann'))
      sent.push(`${sent.length}:a`, `${sent.length + 1}:b`)
      await expect.poll(() => home.read(DOOR, { subscription: '门' }), POLL).toEqual(sent)
      await expect.poll(() => home.read(ann), POLL).toEqual(sent)
      for (const [name, group] of readers) await home.commit(name, count + 1, group)
      const lags = await check('enableLmq=true', '--retire')
      expect(lags).toContain(`%LMQ% has a lag of ${count + 1} in %LMQ%`)
      expect(lags).toContain(`${chats.group} has a lag of ${count + 1} in ${chats.topic}`)
    }

    await advance()
    await reused.send(['a'], lite('bob'))
    await reused.trySend('half', { ...lite('bob'), TRAN_MSG: 'true', PGROUP: 'P' }, { f: 4 })
    await reused.send(['b'], lite('bob'))
    expect(await check('')).toMatch(/blocker DEFAULT_DIFFERS enableLmq.*blocker DATA_UNSUPPORTED/s)
    expect(await check('enableLmq=true')).not.toMatch(/_UNSUPPORTED|NOT_CHECKED/)
    await suite.cluster.stop()

    await suite.continueWith('agena')
    await advance()
    expect((await reused.read(reused.liteName('bob'))).slice(0, 3)).toEqual([
      '0:a',
      '1:half',
      '2:b',
    ])
    // RocketMQ's own rebuild from the log would give this name its old messages.
    await reused.demand(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: reused.topic })
    await reused.createTopic(1, LITE_PARENT)
    await reused.send(['new', 'newer'], lite('bob'))
    expect(await check('enableLmq=true', '--back', '5')).toMatch(
      /enableMultiDispatch=true.*step LIGHT_QUEUES/s,
    )
    await suite.cluster.stop()
    const exported = await callAgena(['migrate', 'light-queues', suite.cluster.dataDirectory])
    expect(exported).toMatchObject({ exitCode: 0 })

    await suite.continueWith('java')
    await advance()
    expect(await reused.read(reused.liteName('bob'))).toEqual(['0:new', '1:newer'])
    await suite.cluster.stop()

    await suite.continueWith('agena')
    await advance()
  })
})
