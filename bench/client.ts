/**
 * Measures what the client costs a service: its longest hold on the event loop and its peak memory.
 * Each load runs in a process of its own, with a broker in this one.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { LitePullConsumer, Producer, PushConsumer, SimpleConsumer } from '../net/client/index.ts'
import { runForJson } from './versus/loads/child-report.ts'

const CONSUMERS = ['concurrently', 'orderly', 'pop', 'lite', 'simple'] as const
const SENT_COUNT = 10_000
const CONSUMED_COUNT = 2_000
/** JSON of 5 KB. */
const BODY = JSON.stringify(
  Array.from({ length: 220 }, (_, id) => ({ id, cents: (id * 37) % 997 })),
)

interface Load {
  readonly kind: 'burst' | (typeof CONSUMERS)[number]
  readonly topic: 'plain' | 'compressed'
  readonly nameServers: readonly string[]
}

async function sendBurst({ nameServers, topic }: Load): Promise<undefined> {
  const compressFromBytes = topic === 'plain' ? 2 * BODY.length : undefined
  await using producer = await Producer.start({
    nameServers,
    group: 'burst',
    compressFromBytes,
    sendTimeoutMs: 60_000,
  })
  await producer.send({ topic, body: BODY })
  await Promise.all(Array.from({ length: SENT_COUNT }, () => producer.send({ topic, body: BODY })))
}

/** Blocks for 1 ms per message, and returns the longest time between two runs of a timer. */
async function consumeBacklog({ kind, nameServers, topic }: Load): Promise<number> {
  const options = {
    nameServers,
    group: `${kind}-${topic}`,
    subscriptions: { [topic]: '*' },
    consumeFrom: 'first',
  } as const
  const delays = monitorEventLoopDelay({ resolution: 1 })
  const cell = new Int32Array(new SharedArrayBuffer(4))
  let count = 0
  const isDone = (): boolean => count >= CONSUMED_COUNT
  const onMessage = async () => {
    if (count++ === 0) delays.enable()
    Atomics.wait(cell, 0, 0, 1)
    return 'success' as const
  }
  if (kind === 'lite' || kind === 'simple') {
    await using consumer = await (kind === 'lite' ? LitePullConsumer : SimpleConsumer).start(
      options,
    )
    for await (const _ of consumer) if ((await onMessage()) && isDone()) break
  } else {
    const consumeMode = kind === 'orderly' ? kind : 'concurrently'
    const requestMode = kind === 'pop' ? kind : 'pull'
    await using _ = await PushConsumer.start({ ...options, consumeMode, requestMode, onMessage })
    while (!isDone()) await sleep(10)
  }
  return Math.round(delays.max / 1e6)
}

if (process.argv[2] === undefined) {
  const { startStandalone } = await import('../net/standalone/index.ts')
  await using server = await startStandalone({ temporary: true })
  const rows: Record<string, unknown> = {}
  for (const kind of ['burst', ...CONSUMERS] as const) {
    for (const topic of ['plain', 'compressed'] as const) {
      const load: Load = { kind, topic, nameServers: [server.nameServerAddress] }
      rows[`${kind}, ${topic}`] = await runForJson([
        fileURLToPath(import.meta.url),
        JSON.stringify(load),
      ])
    }
  }
  console.table(rows)
} else {
  const load: Load = JSON.parse(process.argv[2])
  // `maxRSS` would begin with that of the parent.
  let peakBytes = 0
  setInterval(() => {
    peakBytes = Math.max(peakBytes, process.memoryUsage.rss())
  }, 5).unref()
  const blockedMs = await (load.kind === 'burst' ? sendBurst(load) : consumeBacklog(load))
  console.log(JSON.stringify({ peakMiB: Math.round(peakBytes / 2 ** 20), blockedMs }))
}
