// An event-sourced warehouse in ./warehouse. Each run receives five lamps, and takes three orders.
import { openStore, StoreConflict } from 'agena/store'

interface StockEvent {
  readonly type: 'received' | 'reserved'
  readonly count: number
}

await using store = await openStore('./warehouse', { flush: 'sync', size: 'small' })
const eventsOf = (item: string) => store.stream<StockEvent>('stock', item)
const pickList = store.queue<string>('pick-list', { codec: 'text' })

/** Rebuilds the state of an item from its events. */
async function load(item: string): Promise<{ available: number; version: number }> {
  const state = { available: 0, version: 0 }
  for await (const { value, streamOffset } of eventsOf(item).scan()) {
    state.available += value.type === 'received' ? value.count : -value.count
    state.version = streamOffset + 1
  }
  return state
}

/** A command. If another one appends between its read and its write, it decides again. */
async function reserve(item: string, count: number): Promise<boolean> {
  for (;;) {
    const { available, version } = await load(item)
    if (available < count) return false
    try {
      await eventsOf(item).append({ type: 'reserved', count }, { expectedOffset: version })
      return true
    } catch (error) {
      if (!(error instanceof StoreConflict)) throw error
    }
  }
}

/** A projection. Its output and its position share a commit, so it applies each event once. */
async function updatePickList(): Promise<void> {
  const events = store.queue<StockEvent>('stock').scan({ from: store.position('pick-list') })
  for await (const page of events.pages()) {
    const lines = page
      .filter(({ value }) => value.type === 'reserved')
      .map(({ record, value }) => pickList.message(`${value.count} × ${record.stream}`))
    await store.commit(lines, { positions: { 'pick-list': page.at(-1)!.queueOffset + 1 } })
  }
}

await eventsOf('lamp').append({ type: 'received', count: 5 })
const results = await Promise.all([reserve('lamp', 2), reserve('lamp', 2), reserve('lamp', 2)])
await updatePickList()

const accepted = results.filter(Boolean).length
const { available } = await load('lamp')
const lineCount = store.range('pick-list').maxOffset
console.log(`accepted: ${accepted}, in stock: ${available}, to pick: ${lineCount}`)
