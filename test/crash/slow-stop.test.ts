/** A graceful stop, while strace delays or fails the last syncs of the consume queues. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { canTrace } from '../../bench/counts/broker-trace.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { until } from '../helpers/until.ts'
import { injecting } from './faults/failing-run.ts'
import { KilledBroker, SMALL_FILES } from './kills/killed-broker.ts'

async function stopWith(fault: string) {
  using folder = temporaryFolder('stop')
  const directory = join(realpathSync(folder.path), 'data')
  const log = join(folder.path, 'calls')
  const queueOf = (topic: string) => join(directory, 'consumequeue', topic, '0', '0'.repeat(20))
  const under = [...injecting('fdatasync', fault, queueOf('A'), '1+', log), '-P', queueOf('B')]
  const settings = [...SMALL_FILES, 'flushIntervalConsumeQueue=3600000']
  const broker = await KilledBroker.start(directory, settings, { under })
  try {
    for (const topic of ['A', 'B']) {
      await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from('order'))
      await until(() => existsSync(queueOf(topic)))
    }
    const { exitCode } = await broker.stop()
    return {
      exitCode,
      isClean: !existsSync(join(directory, 'abort')),
      calls: readFileSync(log, 'latin1'),
    }
  } finally {
    broker.end()
  }
}

describe.skipIf(!canTrace())('a stop (skipped without strace)', () => {
  test('waits for slow syncs, which run in parallel', async () => {
    const { calls, ...end } = await stopWith('delay_enter=5500000')
    expect(end).toEqual({ exitCode: 0, isClean: true })
    expect(calls).toMatch(/fdatasync\(\d+ <unfinished.*\n\d+ +fdatasync\(/)
  })

  test('does not repeat a failed sync, and leaves the store to recovery', async () => {
    const { calls, isClean } = await stopWith('error=EIO')
    expect(isClean).toBe(false)
    expect(calls.match(/fdatasync\(/g)).toHaveLength(2)
  })
})
