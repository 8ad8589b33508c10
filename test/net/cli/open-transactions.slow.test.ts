/**
 * Goal: stuck transactions are found and decided from a terminal.
 * Method: the commands against a standalone in this process.
 */

import { afterAll, beforeAll, expect, test } from 'vitest'
import { TransactionProducer } from '../../../net/client/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { readQueue } from '../../helpers/transactions.ts'

let running: RunningStandalone
let producer: TransactionProducer
let names: string[]
let ids: string[]

beforeAll(async () => {
  running = await RunningStandalone.start({ transactionTimeoutMs: 3_600_000 })
  const nameServer = running.server.nameServerAddress
  names = ['-n', nameServer]
  producer = await TransactionProducer.start({
    nameServers: [nameServer],
    group: 'payers',
    checkTransaction: () => 'unknown',
  })
  ids = []
  for (const body of ['a', 'b', 'c']) {
    const sent = await producer.sendInTransaction({ topic: 'Bills', body }, async () => 'unknown')
    ids.push(sent.messageId)
  }
})
afterAll(async () => {
  await producer.close()
  await running[Symbol.asyncDispose]()
})

function transaction(...words: string[]) {
  return callAgena(['transaction', ...words, ...names])
}

test('list says since when, which, whose, and who is asked', async () => {
  const listed = await transaction('list')
  expect(listed).toMatchObject({ exitCode: 0, stderr: '' })
  const rows = listed.stdout.trim().split('\n')
  expect(rows).toHaveLength(ids.length)
  for (const [index, row] of rows.entries()) {
    const [time = '', id, topic, group, questionCount, , client] = row.split(' ')
    expect(Date.parse(time)).toBeLessThanOrEqual(Date.now())
    expect([id, topic, group]).toEqual([ids[index], 'Bills', 'payers'])
    expect(questionCount).toBe('0')
    expect(client).toContain('@')
  }
  const json = await transaction('list', '--json', '--count', '1')
  expect(JSON.parse(json.stdout)).toMatchObject({ messageId: ids[0], group: 'payers' })
  expect(json.stderr).toMatch(/^more follow: add --after \S+\n$/)
  const none = { exitCode: 0, stdout: '', stderr: 'no open transaction found\n' }
  expect(await transaction('list', '--topic', 'Nothing')).toEqual(none)
})

test('commit and rollback decide once', async () => {
  const [first = '', second = ''] = ids
  const committed = { exitCode: 0, stdout: `${first} committed\n`, stderr: '' }
  expect(await transaction('commit', first)).toEqual(committed)
  const rolledBack = { exitCode: 0, stdout: `${second} rolled back\n`, stderr: '' }
  expect(await transaction('rollback', second)).toEqual(rolledBack)
  const again = await transaction('commit', second, 'nobody')
  expect(again).toMatchObject({ exitCode: 1, stdout: '' })
  expect(again.stderr).toContain(`${second} was decided before: nothing has changed`)
  expect(again.stderr).toContain('no transaction has the id nobody')
  const queues = await Promise.all([0, 1, 2, 3].map((queue) => readQueue(running, 'Bills', queue)))
  expect(queues.flat().map(({ body }) => body.toString())).toEqual(['a'])
})
