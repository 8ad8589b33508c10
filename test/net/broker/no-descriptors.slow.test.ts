/**
 * Goal: a time without a free descriptor delays what falls due, and loses none of it.
 * Method: a real process, whose limit of open files is lowered while it runs.
 */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { messagesIn } from '../../../engine/format/stored-message.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { requestOf } from '../../helpers/request-of.ts'
import { pullFields, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const LIMITER = '/usr/bin/prlimit'
const SETTINGS = [
  'messageDelayLevel=1s',
  'mappedFileSizeCommitLog=8388608',
  'flushIntervalConsumeQueue=100',
  'flushConsumeQueueThoroughInterval=100',
]
/** The properties of a plain, a delayed and a scheduled message. */
const KINDS = ['', 'DELAY\u00011', 'TIMER_DELAY_MS\u00011500']

test.skipIf(!existsSync(LIMITER))(
  'everything is delivered when descriptors are free again',
  async () => {
    using folder = temporaryFolder('descriptors')
    const words = ['standalone', '--data', folder.path, '--namesrv-port', '0', '--broker-port', '0']
    await using server = new AgenaProcess([...words, ...SETTINGS.flatMap((one) => ['--set', one])])
    const { broker = '' } = await server.ready()
    await using client = new RemotingClient()
    const ask = (...parts: Parameters<typeof requestOf>) =>
      client.invoke(broker, requestOf(...parts), 20_000)
    const send = async (queueId: number, i: string): Promise<void> => {
      const fields = sendFields('T', { e: queueId, i })
      expect(await ask(RequestCode.SEND_MESSAGE_V2, fields, Buffer.from('x'))).toMatchObject({
        code: 0,
      })
    }
    const countIn = async (queueId: number): Promise<number> => {
      const { body } = await ask(RequestCode.PULL_MESSAGE, pullFields('T', { queueId }))
      return [...messagesIn(body)].length
    }
    const limit = (...flags: string[]): string => {
      return execFileSync(LIMITER, ['-p', `${server.child.pid}`, ...flags], {
        encoding: 'utf8',
      }).trim()
    }
    for (const kind of KINDS) await send(0, kind)
    await expect.poll(() => countIn(0)).toBe(3)
    // The broker knows the end of this queue, which has no file yet.
    expect(await countIn(1)).toBe(0)

    const usual = limit('--nofile', '--output=SOFT', '--noheadings')
    limit('--nofile=3:')
    await send(0, '')
    await server.printed(/too many files are open, so the checkpoint is late/)
    for (const kind of KINDS) await send(1, kind)
    await server.printed(/too many files are open, so building queues and index pauses/)
    limit(`--nofile=${usual}:`)

    await expect.poll(() => countIn(1)).toBe(3)
    await send(2, '')
    expect(server.stderr).not.toMatch(/read-only|not delivered/)
    expect((await server.stop()).exitCode).toBe(0)
  },
)
