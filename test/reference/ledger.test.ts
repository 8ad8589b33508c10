/** Goal: the reference deployment fails for each broken guarantee, and for nothing else. */
import { expect, test } from 'vitest'
import { comparison, failuresOf, type RunResult } from '../../bench/reference-report.ts'
import { type Fate, Ledger, type Stream } from './ledger.ts'

const PLAIN = { name: 'plain', showsPauses: true }
const FIFO = { name: 'fifo', isOrdered: true }
const WHOLE = { fromMs: 0, toMs: 10_000 }

/** Messages are sent a second apart. */
type Row = readonly [stream: Stream, fate: Fate | 'rejected', ...deliveredSeconds: number[]]

function ledgerOf(...rows: readonly Row[]): Ledger {
  const ledger = new Ledger()
  for (const [at, [stream, fate, ...delivered]] of rows.entries()) {
    const entry = ledger.open(stream, fate === 'rejected' ? 'prompt' : fate, at * 1_000)
    if (fate === 'rejected') entry.isRejected = true
    else entry.acknowledgedMs = entry.sentMs
    for (const second of delivered) ledger.deliver(entry, second * 1_000)
  }
  return ledger
}

function resultOf(...rows: readonly Row[]): RunResult {
  const clients = { shop: ledgerOf(...rows).figuresOf(WHOLE) }
  return { events: [{ name: 'kill', isLoad: false, clients, brokers: {} }], findings: [] }
}

test.each<[string, string, ...Row[]]>([
  ['a message that never comes', 'lost', [PLAIN, 'prompt']],
  ['a retry that never comes', 'lost', [PLAIN, 'failing', 1]],
  ['a delivery after a rollback', 'unwanted', [PLAIN, 'unwanted', 1]],
  ['a swap in a message group', 'reordered', [FIFO, 'prompt', 3], [FIFO, 'prompt', 2]],
])('fails for %s', (_, kind, ...rows) => {
  expect(failuresOf(resultOf(...rows))).toEqual([`kill, shop: 1 ${kind}`])
})

test.each<[string, ...Row[]]>([
  ['a rejected send', [PLAIN, 'rejected']],
  ['a rejected send that is stored late', [FIFO, 'rejected', 3], [FIFO, 'prompt', 2]],
  ['a repeated message group', [FIFO, 'prompt', 1, 3], [FIFO, 'prompt', 2, 4]],
  ['a swap of plain messages', [PLAIN, 'prompt', 3], [PLAIN, 'prompt', 2]],
])('accepts %s', (_, ...rows) => {
  expect(failuresOf(resultOf(...rows))).toEqual([])
})

test('measures pauses up to the end, and takes no retry for a duplicate or a delay', () => {
  const ledger = ledgerOf([PLAIN, 'prompt', 2, 3], [PLAIN, 'failing', 1, 8], [PLAIN, 'rejected'])
  expect(ledger.figuresOf(WHOLE)).toMatchObject({
    duplicated: 1,
    rejected: 1,
    sendPauseMs: 9_000,
    deliveryPauseMs: 6_000,
    delayMs: 2_000,
  })
})

test('takes only a new message of the same stream for its resumption', () => {
  const ledger = ledgerOf([FIFO, 'prompt', 5], [FIFO, 'prompt'], [PLAIN, 'prompt', 5])
  expect([FIFO, PLAIN].map((stream) => ledger.hasResumed(stream, 500))).toEqual([false, true])
})

test('marks only the figures that are clearly worse than those of the release', () => {
  const text = comparison(resultOf([PLAIN, 'prompt', 9]), resultOf([PLAIN, 'prompt', 2]))
  expect(text).toContain('9 / 8')
  expect(text.match(/\S+ \/ \S+ !/g)).toEqual(['9 / 2 !'])
})

test('shows the delay beyond the send pause, also for a client without pauses', () => {
  const figures = ledgerOf([PLAIN, 'prompt', 12]).figuresOf(WHOLE)
  const clients = { shop: figures, chats: { ...figures, sendPauseMs: undefined, delayMs: 17_500 } }
  const events = [{ name: 'kill', isLoad: false, clients, brokers: {} }]
  expect(comparison({ events, findings: [] })).toMatch(/\| 2 +\|\n.*\| 7\.5 +\|\n/)
})
