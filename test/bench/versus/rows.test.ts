/** Tests the list of rows. The options of `agena bench` parse the arguments of each load. */

import { assert, describe, expect, test } from 'vitest'
import { parseVersusArguments } from '../../../bench/versus/command-line.ts'
import type { Row } from '../../../bench/versus/row.ts'
import { chooseRows, rows } from '../../../bench/versus/rows.ts'
import { loadOf, planOf } from '../../../bench/versus/run-broker-rows.ts'
import { benchCommand } from '../../../net/cli/commands/bench.ts'

describe('the rows', () => {
  test('have different ids', () => {
    expect(new Set(rows.map(({ id }) => id)).size).toBe(rows.length)
  })

  test('have all combinations of size, requests in flight and flush', () => {
    const sends = rows.filter(({ title }) => title === 'send').filter(({ batch }) => batch === 1)
    const shapes = sends.map((row) => [row.size, row.inFlight, row.level].join())
    expect(new Set(shapes).size).toBe(2 * 4 * 2)
  })

  test('compare Agena with another contender', () => {
    for (const { contenders } of rows.filter(({ id }) => id !== 'pop-1m')) {
      expect(contenders[0]).toBe('Agena')
      expect(contenders.length).toBeGreaterThan(1)
    }
  })

  test('have controls without the feature that they measure', () => {
    const [signed, { work }] = chooseRows(['signed', 'transactions'], 'usual').toReversed() as [
      Row,
      Row,
    ]
    expect(planOf(signed, 'Agena')).toEqual({ name: 'Agena', flush: 'async', protection: 'acl' })
    expect(planOf(signed, 'Agena, plain send')).toEqual({ name: 'Agena', flush: 'async' })
    expect(planOf(signed, 'Agena, index off')).toMatchObject({ isIndexed: false })
    assert(work.kind === 'send')
    expect(loadOf(work, 'RocketMQ').words).toContain('--transactional')
    expect(loadOf(work, 'Agena, plain send').words).not.toContain('--transactional')
  })

  const loads = rows.flatMap(({ id, work }) => {
    if (work.kind === 'sustained') return [{ id, ...work.load }]
    if (work.kind === 'send') return [{ id, ...loadOf(work, 'Agena, fixed mix') }]
    const fills = 'fill' in work && work.fill !== undefined ? [work.fill.load] : []
    const own = work.kind === 'broker' ? [...fills, ...work.loads] : fills
    return own.map(({ benchmark, words }) => ({ id, benchmark, words }))
  })
  test.each(loads)('$id: agena bench $benchmark $words', ({ benchmark, words }) => {
    const command = benchCommand().commands.find((one) => one.name() === benchmark)
    const { unknown, operands } = command!.exitOverride().parseOptions([...words])
    expect([...unknown, ...operands]).toEqual([])
  })
})

describe('choosing rows', () => {
  test('by id, by the start of the id, or all', () => {
    expect(chooseRows(['pull-1k'], 'usual').map(({ id }) => id)).toEqual(['pull-1k'])
    expect(chooseRows(['send-128'], 'usual')).toHaveLength(4 * 2)
    expect(chooseRows([], 'thorough')).toEqual(rows)
  })

  test('the quick run has fewer rows', () => {
    const quick = chooseRows([], 'quick')
    expect(quick.length).toBeLessThan(rows.length / 2)
    expect(new Set(quick.map(({ level }) => level)).size).toBe(4)
  })

  test('a word that matches no row is an error with all ids', () => {
    expect(() => chooseRows(['sned'], 'usual')).toThrowError(/no row "sned": send-128-1-async, /)
  })
})

describe('the command line', () => {
  test('takes rows and times', () => {
    const words = parseVersusArguments(['--quick', '--rows', 'routes,pull', '--name', 'x'])
    expect(words.rows.map(({ id }) => id)).toEqual(['pull-128', 'pull-1k', 'routes'])
    expect(words).toMatchObject({ name: 'x' })
  })

  test('keeps a run of a few rows out of the results of the manual', () => {
    expect(parseVersusArguments([]).name).toBe('versus')
    expect(parseVersusArguments(['--rows', 'tls']).name).toBe('rows')
  })

  test('rejects an invalid number', () => {
    expect(() => parseVersusArguments(['--rounds', 'many'])).toThrowError('--rounds many')
  })
})
