/**
 * Goal: a client that stops reading loses its own streams, and the others keep their connection.
 * Method: frames to a connection in memory, as from a proxy that gives some streams no window.
 */
import { expect, test } from 'vitest'
import { MIB } from '../../../engine/base/units.ts'
import { FrameType, Setting } from '../../../net/grpc/http2/frames.ts'
import { framesOf, headers, setting } from './http2/client-frames.ts'
import { FIELDS, open } from './memory-connection.ts'

/** Opens a call for each client id, on the streams 1, 3, 5 and so on. */
async function share(...clientIds: string[]) {
  const { budget, connection, send } = open()
  const requests = clientIds.map((id, at) =>
    headers(2 * at + 1, [...FIELDS, ['x-mq-client-id', id]]),
  )
  await send(setting(Setting.INITIAL_WINDOW_SIZE, 0), ...requests)
  const calls = [...connection.calls()]
  const part = Buffer.alloc(MIB)
  const respond = (at: number, bytes: number): void => {
    for (let sent = 0; sent < bytes; sent += MIB) calls[at]!.append(part)
  }
  /** @returns the streams that are reset, and 0 if the connection is closed */
  const endedAfter = async (ms: number): Promise<number[]> => {
    connection.sweep(connection.readMs, ms)
    return framesOf(await send())
      .filter(({ type }) => type === FrameType.RST_STREAM || type === FrameType.GOAWAY)
      .map(({ streamId }) => streamId)
  }
  return { budget, calls, connection, endedAfter, respond }
}

test('a response without progress is reset after 30 s, and counts as not arrived', async () => {
  const { budget, calls, endedAfter, respond } = await share('frozen', 'healthy')
  const arrivals: boolean[] = []
  calls[0]!.onArrival((hasArrived) => arrivals.push(hasArrived))
  respond(0, MIB)
  expect(await endedAfter(29_000)).toEqual([])
  expect(await endedAfter(1000)).toEqual([1])
  expect([arrivals, calls[1]!.isOpen]).toEqual([[false], true])
  calls[1]!.finish()
  await endedAfter(0)
  expect(budget.totalBytes).toBe(0)
})

test.each([
  ['another', [1]],
  ['the same', []],
])('backpressure on %s client resets the streams %j after 3 s', async (clientId, ended) => {
  const { budget, connection, endedAfter, respond } = await share('the same', clientId)
  respond(0, budget.connectionBytesMax / 2)
  expect(await endedAfter(2000)).toEqual([])
  expect(await endedAfter(1000)).toEqual(ended)
  expect(connection.account.mayRead).toBe(ended.length > 0)
})

test('above the memory limit, the stalled response is dropped at once', async () => {
  const { budget, calls, endedAfter, respond } = await share('healthy', 'frozen')
  respond(1, budget.connectionBytesMax - 2 * MIB)
  await endedAfter(1000)
  respond(0, 4 * MIB)
  expect(budget.totalBytes).toBeLessThan(5 * MIB)
  expect([await endedAfter(0), calls[0]!.isOpen]).toEqual([[3], true])
})

test.each(['hold', 'holdHeap'] as const)(
  'a client whose calls %s too much loses all of them, and no other does',
  async (hold) => {
    const { budget, calls, endedAfter } = await share('greedy', 'modest', 'greedy')
    calls[0]!.beginWork()
    calls[0]![hold](budget.heapBytesMax + budget.connectionBytesMax)
    expect(budget.totalBytes).toBeLessThan(MIB)
    expect(await endedAfter(0)).toEqual([1, 5])
    calls[0]![hold](-MIB)
    calls[0]!.endWork()
    calls[1]!.finish()
    await endedAfter(0)
    expect([budget.totalBytes, budget.heapBytes]).toEqual([0, 0])
  },
)

test('a second excess within a second closes the connection', async () => {
  const { budget, calls, endedAfter } = await share('first', 'second', 'modest')
  for (const call of calls.slice(0, 2)) call.hold(budget.connectionBytesMax)
  await endedAfter(0)
  expect([calls[2]!.isOpen, budget.totalBytes]).toEqual([false, 0])
})

test('a client that keeps the others from opening calls loses its own', async () => {
  const { budget, calls, connection, endedAfter } = await share('modest', 'greedy')
  Object.assign(budget, { heapBytesMax: 16 * MIB })
  calls[1]!.holdHeap(9 * MIB)
  expect(connection.account.mayOpenCall).toBe(false)
  expect(await endedAfter(1000)).toEqual([3])
  expect(connection.account.mayOpenCall).toBe(true)
})
