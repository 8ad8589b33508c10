/**
 * Goal: a slave adopts any table by its kind: decisions at once, progress only with its log.
 * Method: tables that the broker does not know, and a source and a log that the test drives.
 */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import type { ReplicatedTable } from '../../../../net/broker/base/table.ts'
import { TableJournal } from '../../../../net/broker/base/table-journal.ts'
import { TableCopy, type TableCopyParts } from '../../../../net/broker/replication/table-copy.ts'
import type { TableSource } from '../../../../net/broker/replication/table-source.ts'
import { until } from '../../../helpers/until.ts'

function tableOf(kind: ReplicatedTable['kind']) {
  return {
    kind,
    name: kind,
    journal: new TableJournal(),
    content: '',
    saved: '',
    isSavable: true,
    snapshot: () => Buffer.alloc(0),
    adopt(snapshot: Buffer) {
      this.content = snapshot.toString()
    },
    async save() {
      this.saved = this.content
      return this.isSavable
    },
  }
}

function startCopy() {
  const tables = [tableOf('decisions'), tableOf('progress')] as const
  const written = Promise.withResolvers<void>()
  const log = { writtenOffset: 0 }
  const store = { log, progress: { whenWritten: () => written.promise } }
  const seen = { fetchCount: 0, acknowledged: 0 }
  const source: TableSource = {
    isPolled: false,
    pauseMs: 1,
    async fetch(wanted) {
      seen.fetchCount += 1
      const update = {
        version: 'v',
        coveredCount: 0,
        keys: undefined,
        snapshot: Buffer.from('new'),
      }
      const updates = wanted.map((table) => ({ ...update, table }))
      return { updates, logOffset: 500, isPolled: false, term: 't', decision: 7 }
    },
    acknowledge: ({ decision }) => void (seen.acknowledged = decision),
  }
  const stop = new AbortController()
  const parts = { tables, logger: silentLogger, onRound: () => () => {}, isPaused: () => false }
  const copy = new TableCopy({ ...parts, store: store as unknown as TableCopyParts['store'] })
  copy.start(source, stop.signal)
  const catchUp = () => {
    log.writtenOffset = 500
    written.resolve()
  }
  return { tables, seen, copy, catchUp, [Symbol.dispose]: () => stop.abort() }
}

test('progress and the acknowledgement wait for the log, decisions do not', async () => {
  using running = startCopy()
  const { tables, seen, copy, catchUp } = running
  await until(() => seen.fetchCount > 2)
  expect(tables.map(({ content }) => content)).toEqual(['new', ''])
  expect([seen.acknowledged, copy.failure]).toEqual([0, ''])
  catchUp()
  await until(() => seen.acknowledged === 7)
  // It may lack the offsets of a topic that those decisions have deleted.
  expect(tables[1]).toMatchObject({ content: 'new', saved: 'new' })
})

test('decisions that cannot be saved are not acknowledged', async () => {
  using running = startCopy()
  const { tables, seen, copy, catchUp } = running
  tables[0].isSavable = false
  catchUp()
  await until(() => copy.failure.includes('cannot be saved'))
  expect(seen.acknowledged).toBe(0)
  tables[0].isSavable = true
  await until(() => seen.acknowledged === 7)
})

test('nothing is adopted from a master that was left', async () => {
  const running = startCopy()
  running[Symbol.dispose]()
  running.catchUp()
  await new Promise((resolve) => setTimeout(resolve, 20))
  expect(running.tables.map(({ content }) => content)).toEqual(['', ''])
})
