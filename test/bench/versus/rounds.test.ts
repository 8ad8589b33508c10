/** Tests the rounds of a row with a fake measurement, and pausing with a real process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { formatTables } from '../../../bench/versus/report/table.ts'
import { chooseRows } from '../../../bench/versus/rows.ts'
import { runRounds } from '../../../bench/versus/run-rounds.ts'
import { groupOf } from '../../../bench/versus/sides/paused-processes.ts'
import { NotInstalledError } from '../../../bench/versus/sides/server.ts'
import { warmUpUntilSteady } from '../../../bench/versus/steady-warm-up.ts'
import { hasProc } from '../../helpers/host-abilities.ts'

describe('the rounds of a row', () => {
  test('alternate between the sides', async () => {
    const measured: string[] = []
    const outcome = await runRounds(
      rowOf('pull-1k'),
      options(3),
      async (name, { length: round }) => {
        measured.push(`${name} ${round}`)
        return { cpuUs: measured.length }
      },
    )
    const order = [0, 1, 2].flatMap((round) => [`Agena ${round}`, `RocketMQ ${round}`])
    expect(measured).toEqual(order)
    expect(outcome.contenders.map(({ samples }) => samples.map((one) => one.cpuUs))).toEqual([
      [1, 3, 5],
      [2, 4, 6],
    ])
  })

  test('continue without a side that failed, and keep its samples', async () => {
    const outcome = await runRounds(
      rowOf('pull-1k'),
      options(3),
      async (name, { length: round }) => {
        if (name === 'RocketMQ' && round > 0) throw new Error('it ended')
        return { cpuUs: round }
      },
    )
    const [ours, theirs] = outcome.contenders
    expect(ours).toMatchObject({ samples: [{ cpuUs: 0 }, { cpuUs: 1 }, { cpuUs: 2 }] })
    expect(ours).not.toHaveProperty('failure')
    expect(theirs).toMatchObject({ samples: [{ cpuUs: 0 }], failure: 'it ended' })
  })

  test('end at their time limit when a measurement hangs', async () => {
    const measure = async (_: string, earlier: readonly unknown[]) =>
      earlier.length === 0 ? { cpuUs: 1 } : new Promise<never>(() => undefined)
    const { contenders } = await runRounds(rowOf('pull-1k'), options(3), measure, 1)
    const expected = { samples: [{ cpuUs: 1 }], failure: 'the row was not done in 0.001 s' }
    expect(contenders).toMatchObject([expected, expected])
  })

  test('skip a contender that is not installed, by its name', async () => {
    const outcome = await runRounds(rowOf('send-128-256-async'), options(2), async (name) => {
      if (name === 'Redis') throw new NotInstalledError('no redis-server on this machine')
      return { cpuUs: 1 }
    })
    expect(outcome.contenders.map(({ samples }) => samples.length)).toEqual([2, 2, 2, 0])
    expect(formatTables([outcome], 'text')).toContain('Redis skipped: no redis-server')
  })
})

describe('a warm-up', () => {
  /** Each window has a rate, and the time of the compilers in it. */
  const warmUp = (...windows: readonly (readonly [number, number])[]) => {
    let compiledMs = 0
    let count = 0
    const run = async () => {
      const [ratePerSecond, ms] = windows[Math.min(count++, windows.length - 1)]!
      compiledMs += ms
      return { ratePerSecond }
    }
    return warmUpUntilSteady(run, () => compiledMs, { firstMs: 5000, windowMs: 1000 })
  }

  test('lasts while the rate rises', async () => {
    const warmed = await warmUp([10, 0], [20, 0], [30, 0], [31, 0])
    expect(warmed).toEqual({ warmUpMs: 8000, isSteady: true })
  })

  test('outlasts a plateau on which the compilers are busy', async () => {
    const warmed = await warmUp([10, 900], [10, 900], [10, 900], [20, 100], [20, 0])
    expect(warmed).toEqual({ warmUpMs: 9000, isSteady: true })
  })

  test('has a limit', async () => {
    expect(await warmUp([10, 900])).toEqual({ warmUpMs: 12_000, isSteady: false })
  })
})

test.runIf(hasProc)('a paused process stops until it is resumed', async () => {
  const child = spawn('sleep', ['60'])
  await once(child, 'spawn')
  const side = { pid: child.pid!, stop: async () => undefined, kill: async () => undefined }
  const group = groupOf([side])
  group.pause()
  await expect.poll(() => stateOf(side.pid)).toBe('T')
  group.resume()
  await expect.poll(() => stateOf(side.pid)).toBe('S')
  const ended = once(child, 'exit')
  child.kill('SIGKILL')
  await ended
  expect(() => group.pause()).not.toThrow()
})

function rowOf(id: string) {
  return chooseRows([id], 'usual')[0]!
}

function options(rounds: number) {
  return { rounds, holdMs: 0, log: () => undefined }
}

/** The state letter in /proc/PID/stat. */
function stateOf(pid: number): string | undefined {
  return / ([A-Z]) /.exec(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.[1]
}
