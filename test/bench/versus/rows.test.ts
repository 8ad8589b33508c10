/** Tests the list of rows. The options of `agena bench` parse the arguments of each load. */

import { resolve } from 'node:path'
import { assert, describe, expect, test } from 'vitest'
import { parseVersusArguments } from '../../../bench/versus/command-line.ts'
import { BROKERS, type Row } from '../../../bench/versus/row.ts'
import { chooseRows, rows } from '../../../bench/versus/rows.ts'
import { loadOf, planOf } from '../../../bench/versus/run-rows.ts'
import { benchCommand } from '../../../net/cli/commands/bench.ts'
import { packageRoot } from '../../../scripts/package-root.ts'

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
    const alone = /^(pop-1m|grpc-receive-node|sustained-1k-40k|producers-\d{4}|idle-metrics)$/
    for (const { contenders } of rows.filter(({ id }) => !alone.test(id))) {
      expect(contenders[0]).toMatch(/^Agena/)
      expect(contenders.length).toBeGreaterThan(1)
    }
  })

  test('have controls without the feature that they measure', () => {
    const [{ work }, signed] = chooseRows(['signed', 'transactions'], 'usual') as [Row, Row]
    expect(planOf(signed, 'Agena')).toEqual({ name: 'Agena', flush: 'async', protection: 'acl' })
    expect(planOf(signed, 'Agena, plain send')).toEqual({ name: 'Agena', flush: 'async' })
    expect(planOf(signed, 'Agena, index off')).toMatchObject({ isIndexed: false })
    assert(work.kind === 'send')
    expect(loadOf(work, 'RocketMQ')).toContain('--transactional')
    expect(loadOf(work, 'Agena, plain send')).not.toContain('--transactional')
  })

  test('give both brokers of the production row a replica, ACL, TLS and three groups', () => {
    const [row] = chooseRows(['production'], 'usual') as [Row]
    const plan = { flush: 'async', copies: 'sync', protection: 'acl and tls' }
    for (const name of BROKERS) expect(planOf(row, name)).toEqual({ name, ...plan })
    assert(row.work.kind === 'send')
    expect(loadOf(row.work, 'RocketMQ').join(' ')).toBe(
      'e2e --size=1024 --connections=200 --in-flight=1 --groups=3 --rate=0',
    )
  })

  const loads = rows.flatMap(({ id, work, fill }) => {
    const own =
      work.kind === 'send' ? loadOf(work, 'Agena, fixed mix') : 'words' in work && work.words
    return [own, fill?.words].flatMap((words) => (words ? { id, words } : []))
  })
  test.each(loads)('$id: agena bench $words', ({ words: [benchmark, ...words] }) => {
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
    expect(() => chooseRows(['sned'], 'usual')).toThrowError(/no row "sned": start-empty, /)
  })
})

describe('the command line', () => {
  test('takes rows and times', () => {
    const words = parseVersusArguments(['--quick', '--rows', 'tls,pull', '--name', 'x'])
    expect(words.rows.map(({ id }) => id)).toEqual(['pull-128', 'pull-1k', 'pull-128-1024', 'tls'])
    expect(words).toMatchObject({ name: 'x' })
  })

  test('keeps a run of a few rows out of the results of the manual', () => {
    expect(parseVersusArguments([]).name).toBe('versus')
    expect(parseVersusArguments(['--rows', 'tls']).name).toBe('rows')
  })

  test('adds releases to the rows of brokers, on servers of their own', () => {
    const words = ['--rows', 'start-empty,backlog-memory-4', '--releases', packageRoot]
    const [start, pulls] = parseVersusArguments(words).rows as [Row, Row]
    expect(start.contenders).toEqual(BROKERS)
    expect(pulls.contenders).toEqual([...BROKERS, expect.stringMatching(/^Agena \d+\.\d+\.\d+/)])
    const own = planOf(pulls, 'Agena')
    expect(own).not.toHaveProperty('build')
    expect(planOf(pulls, pulls.contenders[2]!)).toEqual({ ...own, build: resolve(packageRoot) })
    expect(() => parseVersusArguments(['--releases', 'missing'])).toThrowError('--releases missing')
  })

  test('rejects an invalid number', () => {
    expect(() => parseVersusArguments(['--rounds', 'many'])).toThrowError('--rounds many')
  })
})

test('the rows of earlier releases keep their ids', () => {
  const ids = `both-1k copied-async copied-sync idle-1 idle-3000 routes start-1m-timed start-2m
    sustained-1k sustained-1k-batch timed-1m topics-10000-pull topics-10000-rocketmq`.split(/\s+/)
  expect(ids.flatMap((id) => chooseRows([id], 'usual').map((row) => row.id))).toEqual(ids)
})
