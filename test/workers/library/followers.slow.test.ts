/** Goal: in a reader, a write wakes the scans that it concerns, and no others. */
import { expect, test, vi } from 'vitest'
import { openReader, openStore } from '../../../workers/index.ts'
import { ReaderSource } from '../../../workers/library/reader-source.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const OPTIONS = { size: 'small', segmentBytes: 65_536, publishWritten: true } as const
const TARGETS = [
  ...['ann', 'bob', '账户/7,$%'].flatMap((stream) => [
    { topic: 'invoices', stream },
    { topic: 'payments', stream },
  ]),
  ...[0, 1, 2].map((queueId) => ({ topic: '订单', queueId })),
]

test.each([true, false])('quiet scans stay asleep, with durable: %s', async (durable) => {
  using folder = temporaryFolder('followers')
  await using store = await openStore(folder.path, OPTIONS)
  await using reader = await openReader(folder.path)
  using waits = vi.spyOn(ReaderSource.prototype, 'whenBeyond')
  const follow = (target: object) =>
    reader.scan({ ...target, follow: true, durable })[Symbol.asyncIterator]()
  const write = async (target: { topic: string }, body: string) => {
    await store.append({ ...target, body })
    await store.flush()
  }
  const scans = TARGETS.map(follow)
  const firsts = scans.map((scan) => scan.next())
  const waiting = () => waits.mock.settledResults.filter(({ type }) => type === 'incomplete')
  await expect.poll(waiting).toHaveLength(TARGETS.length)
  waits.mockClear()

  const log = follow({})
  for (let count = 0; count < 20; count += 1) {
    await Promise.all([log.next(), write({ topic: 'busy' }, 'x'.repeat(10_000))])
  }
  const quietWaits = waits.mock.calls.filter(([{ queue, stream }]) => queue ?? stream)
  // Those that began to wait first were few, and may have been woken.
  expect(quietWaits.length).toBeLessThan(2 * TARGETS.length)

  const seconds = []
  for (const [at, target] of TARGETS.entries()) {
    await write(target, `for ${at}`)
    expect(String((await firsts[at])?.value?.body)).toBe(`for ${at}`)
    seconds.push(scans[at]!.next().catch((error: unknown) => error))
  }
  await store.truncate({ topic: '订单', queueId: 2, from: 0 })
  for (const second of seconds) {
    expect(await second).toMatchObject({ code: 'STORE_GENERATION_CHANGED' })
  }
})
