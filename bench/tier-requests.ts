/** Counts a master's requests to its tier: `node dist/bench/tier-requests.js [MINUTES]`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Producer, PushConsumer, silentLogger } from '../net/client/index.ts'
import { markdownTable } from '../scripts/markdown-table.ts'
import { FaultyProxy } from '../scripts/s3/faulty-proxy.ts'
import { startS3Server } from '../scripts/s3/s3-server.ts'
import { startBroker, tierSettings } from './tier/tiered-broker.ts'
import { numberOf } from './versus/command-line.ts'

const TOPIC = 'Orders'
const DEFAULT_INTERVAL_MS = 10_000
const SEND_EVERY_MS = 1000
/** The uploads of earlier messages and offsets end within this time. */
const SETTLE_MS = 40_000

const minutes = numberOf('minutes', process.argv[2], 5)
const folder = mkdtempSync(join(tmpdir(), 'agena-bench-tier-'))
process.on('exit', () => rmSync(folder, { recursive: true, maxRetries: 3 }))
await using server = await startS3Server({ parentFolder: folder })
await using proxy = await FaultyProxy.start(server.endpoint)
const settings = { ...tierSettings(server, proxy.endpoint), tierIntervalMs: DEFAULT_INTERVAL_MS }
await using broker = await startBroker({ folder }, settings)
const client = { nameServers: [broker.nameServer], logger: silentLogger }
await using producer = await Producer.start({ ...client, group: 'writers' })
const send = () => producer.send({ topic: TOPIC, body: 'order' })
await send()
await using _consumer = await PushConsumer.start({
  ...client,
  group: 'readers',
  subscriptions: { [TOPIC]: '*' },
  onMessage: () => Promise.resolve('success'),
})
await sleep(SETTLE_MS)
const rows = [
  ['idle', ...(await countPerHour(() => Promise.resolve()))],
  ['with sends in every interval', ...(await countPerHour(send))],
]
console.log(markdownTable(['master', 'writes', 'reads'], rows))

async function countPerHour(step: () => Promise<unknown>): Promise<string[]> {
  const counts = { writes: 0, reads: 0 }
  proxy.mode = (line) => {
    counts[/^(GET|HEAD) /.test(line) ? 'reads' : 'writes'] += 1
    return 'pass'
  }
  const endMs = performance.now() + minutes * 60_000
  while (performance.now() < endMs) await Promise.all([step(), sleep(SEND_EVERY_MS)])
  const perHour = (count: number) => Math.round((count * 60) / minutes).toLocaleString('en-US')
  return Object.values(counts).map(perHour)
}
