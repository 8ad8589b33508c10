/** Tests the rounds of a row with a fake measurement, and pausing with a real process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { compare } from '../../../bench/versus/measures/comparison.ts'
import { formatTables } from '../../../bench/versus/report/table.ts'
import { chooseRows } from '../../../bench/versus/rows.ts'
import { runRounds } from '../../../bench/versus/run-rounds.ts'
import { pauseProcesses, resumeProcesses } from '../../../bench/versus/sides/paused-processes.ts'
import { NotInstalledError } from '../../../bench/versus/sides/server.ts'

describe('the rounds of a row', () => {
  test('alternate between the sides', async () => {
    const measured: string[] = []
    const outcome = await runRounds(rowOf('routes'), options(3), async (name, round) => {
      measured.push(`${name} ${round}`)
      return { cpuUs: measured.length }
    })
    const order = [0, 1, 2].flatMap((round) => [`Agena ${round}`, `RocketMQ ${round}`])
    expect(measured).toEqual(order)
    expect(outcome.contenders.map(({ samples }) => samples.map((one) => one?.cpuUs))).toEqual([
      [1, 3, 5],
      [2, 4, 6],
    ])
  })

  test('continue without a side that failed, and keep its samples', async () => {
    const outcome = await runRounds(rowOf('routes'), options(3), async (name, round) => {
      if (name === 'RocketMQ' && round > 0) throw new Error('it ended')
      return { cpuUs: round }
    })
    const [ours, theirs] = outcome.contenders
    expect(ours).toMatchObject({ samples: [{ cpuUs: 0 }, { cpuUs: 1 }, { cpuUs: 2 }] })
    expect(ours).not.toHaveProperty('failure')
    expect(theirs).toMatchObject({ samples: [{ cpuUs: 0 }], failure: 'it ended' })
  })

  test('skip a contender that is not installed, by its name', async () => {
    const outcome = await runRounds(rowOf('send-1k-256-async'), options(2), async (name) => {
      if (name === 'Redis') throw new NotInstalledError('no redis-server on this machine')
      return { cpuUs: 1 }
    })
    expect(outcome.contenders.map(({ samples }) => samples.length)).toEqual([2, 2, 2, 0])
    expect(formatTables([compare(outcome)], 'text')).toContain('Redis skipped: no redis-server')
  })

  test('are fewer for a minor row', async () => {
    const outcome = await runRounds(rowOf('pull-1k'), options(5), async () => ({}))
    expect(outcome.contenders.map(({ samples }) => samples.length)).toEqual([2, 2])
  })

  test('are fewer for a row with a maximum', async () => {
    const outcome = await runRounds(rowOf('sustained-1k'), options(5), async () => ({}))
    expect(outcome.contenders.map(({ samples }) => samples.length)).toEqual([1, 1])
  })
})

test('a paused process stops until it is resumed', async () => {
  const child = spawn('sleep', ['60'])
  await once(child, 'spawn')
  const side = { pid: child.pid! }
  pauseProcesses([side])
  await expect.poll(() => stateOf(side.pid)).toBe('T')
  resumeProcesses([side])
  await expect.poll(() => stateOf(side.pid)).toBe('S')
  const ended = once(child, 'exit')
  child.kill('SIGKILL')
  await ended
  expect(() => pauseProcesses([side])).not.toThrow()
})

function rowOf(id: string) {
  return chooseRows([id], 'usual')[0]!
}

function options(rounds: number) {
  return { rounds, minorRounds: 2, log: () => undefined }
}

/** The state letter in /proc/PID/stat. */
function stateOf(pid: number): string | undefined {
  return / ([A-Z]) /.exec(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.[1]
}
