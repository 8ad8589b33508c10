/** Writes one case of the library: `library-writer.js DIRECTORY CASE` prints its events. */
import { rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { openStore } from '../../../../workers/index.ts'
import { bodyOf, type Event, LIBRARY } from './fixture.ts'

const [directory = '', name = ''] = process.argv.slice(2)
const root = join(directory, 'store')
const isFaulty = name === 'lost' || name === 'reused'
const options = isFaulty ? LIBRARY : { ...LIBRARY, tier: join(directory, 'tier') }
const events: Event[] = []
let store = await openStore(root, options)
let seed = 1

function below(count: number): number {
  seed = (seed * 48_271) % 2_147_483_647
  return seed % count
}

/** Old streams fall silent, and new ones begin. */
async function append(count: number): Promise<void> {
  for (let done = 0; done < count; done += 1) {
    const topic = ['invoices', 'payments'][below(2)]!
    const stream = `客户/${10 + Math.floor(done / 8) + below(4)}`
    const result = await store.append({ topic, stream, body: bodyOf(events.length) })
    events.push([topic, stream, result.streamOffset!, result.physicalOffset])
  }
}

await store.commit([], { positions: { mailer: 7 } })
await append(300)
await store.trim({ before: 2 * LIBRARY.segmentBytes })
if (isFaulty) {
  // The replay of release 0.2.0 confuses topics of equal length, and skips events.
  await store.close()
  rmSync(join(root, 'agena/streams'), { recursive: true })
  store = await openStore(root, options)
  if (name === 'reused') await append(300)
} else await store.upload()
writeSync(process.stdout.fd, JSON.stringify(events))
if (name === 'killed') process.kill(process.pid, 'SIGKILL')
await store.close()
