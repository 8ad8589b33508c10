/** Replays of a topic from the bucket, beside a plain download and a replay from local segments. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { AwsV4Signer } from 'aws4fetch'
import { KIB, MIB } from '../../engine/base/units.ts'
import { pieceKey } from '../../engine/tier/manifest.ts'
import { sumOf } from '../../net/cli/bench/statistics.ts'
import { BrokerProcess } from '../../net/cli/load/broker-process.ts'
import { LatencyLog } from '../../net/cli/load/latency-log.ts'
import { PullLoad } from '../../net/cli/load/pull-load.ts'
import { FaultyProxy } from '../../scripts/s3/faulty-proxy.ts'
import type { S3Server } from '../../scripts/s3/s3-server.ts'
import { brokerName } from '../versus/sides/side.ts'
import {
  type Broker,
  load,
  localOffsetOf,
  manifestOf,
  objectPath,
  reach,
  SEGMENT_BYTES,
  startBroker,
  type TierRun,
  tierSettings,
} from './tiered-broker.ts'

const FILL = { topic: 'History', queues: 8, size: KIB }
const SAMPLE_COUNT = 20_000
/** Still twice the cache, so that no replay finds blocks of the one before. */
const QUICK_SEGMENT_COUNT = 4
/** The default of clients, and as many as fit into a response. */
const PULL_COUNTS = [32, 1024] as const

type Replayed = Readonly<Record<'bytes' | 'rate' | 'readBytes', number>>
type Link = Pick<FaultyProxy, 'bytesPerSecond' | 'latencyMs'>

export async function measureReplays(run: TierRun, fullCount: number, link?: Link): Promise<void> {
  const { server, note } = run
  const segmentCount = run.isQuick ? QUICK_SEGMENT_COUNT : fullCount
  const historyBytes = segmentCount * SEGMENT_BYTES
  await using proxy = link && (await FaultyProxy.start(server.endpoint))
  const { endpoint } = proxy ?? server
  const settings = { ...tierSettings(server, endpoint), tierLocalBytesMax: SEGMENT_BYTES }
  await using tiered = await startBroker(run, settings)
  await using plain = link === undefined ? await startBroker(run) : undefined
  const [count] = await Promise.all([
    fill(tiered, historyBytes),
    plain && fill(plain, historyBytes),
  ])
  await reach(historyBytes, () => localOffsetOf(tiered))
  const download = await plainDownload(server, endpoint, segmentCount)
  const memoryMib = (): number => new BrokerProcess(tiered.brokerPid).rssAnonBytes() / MIB
  await Promise.all([replay(tiered, count), plain && replay(plain, count), freshP99Us(tiered)])
  const firstMib = memoryMib()
  if (proxy !== undefined) Object.assign(proxy, link)

  for (let round = 0; round < run.roundCount; round += 1) {
    const downloadRate = await download()
    for (const pullCount of link === undefined ? PULL_COUNTS : PULL_COUNTS.slice(0, 1)) {
      const own = await replay(tiered, count, pullCount)
      const name = `replay, ${pullCount} per pull, MB/s`
      note(`${name}; download`, own.rate, downloadRate)
      if (plain) note(`${name}; no tier`, own.rate, (await replay(plain, count, pullCount)).rate)
      note('read by the broker, MiB; replayed', own.readBytes / MIB, own.bytes / MIB)
    }
    const idleUs = await freshP99Us(tiered)
    const replayUs = await during(() => replay(tiered, count), freshP99Us(tiered))
    note('fresh p99 during a replay, µs; idle', replayUs, idleUs)
    note(
      'fresh p99 during a download, µs; idle',
      await during(download, freshP99Us(tiered)),
      idleUs,
    )
    if (plain) note('memory after several replays, MiB; after one', memoryMib(), firstMib)
  }
}

/** Sends a little more than `historyBytes`. @returns the number of messages within them */
async function fill(broker: Broker, historyBytes: number): Promise<number> {
  const { logBytes } = await load(broker, 'send', { ...FILL, count: SAMPLE_COUNT })
  const count = Math.floor((SAMPLE_COUNT * historyBytes) / logBytes!)
  await load(broker, 'send', { ...FILL, count })
  return count
}

/** Pulls each queue from its start, at its own pace. The rate is in MB/s. */
async function replay(
  broker: Broker,
  count: number,
  pullCount: number = PULL_COUNTS[0],
): Promise<Replayed> {
  const reading = { consumerGroup: 'replay', messageCountMax: pullCount }
  const queue = { address: broker.broker, brokerName, topic: FILL.topic, minOffset: 0 }
  const goal = { messageCountMax: count / FILL.queues, durationMs: Number.POSITIVE_INFINITY }
  const [startMs, startBytes] = [performance.now(), readBytesOf(broker)]
  const pulls = Array.from({ length: FILL.queues }, async (_, queueId) => {
    await using reader = new PullLoad(reading, [[{ ...queue, queueId, endOffset: count }]])
    await reader.connect(1, 1)
    return (await reader.run({ ...goal, latencies: new LatencyLog() })).bytes
  })
  const bytes = sumOf(await Promise.all(pulls))
  return { bytes, rate: rateSince(startMs, bytes), readBytes: readBytesOf(broker) - startBytes }
}

/** @returns a function that gets the first segments with curl, and returns MB/s */
async function plainDownload(
  server: S3Server,
  endpoint: string,
  count: number,
): Promise<() => Promise<number>> {
  const keys = { accessKeyId: server.accessKey, secretAccessKey: server.secretKey }
  const words = ['--silent', '--show-error', '--fail', '--fail-early', '--noproxy', '127.0.0.1']
  for (const segment of (await manifestOf(server)).history.segments.slice(0, count)) {
    const url = endpoint + objectPath(server, pieceKey('log', segment))
    const signed = await new AwsV4Signer({ ...keys, url, service: 's3', signQuery: true }).sign()
    words.push('--output', '/dev/null', signed.url.href)
  }
  return async () => {
    const startMs = performance.now()
    await promisify(execFile)('curl', words)
    return rateSince(startMs, count * SEGMENT_BYTES)
  }
}

/** From a send until the waiting pull has the message. */
async function freshP99Us(broker: Broker): Promise<number> {
  const flags = { topic: 'Fresh', rate: 1000, warmup: '300ms', duration: '1200ms' }
  return (await load(broker, 'e2e', flags)).endToEnd!.p99Us
}

/** Repeats the work until the measurement has ended. */
async function during(work: () => Promise<unknown>, measured: Promise<number>): Promise<number> {
  const ended = Promise.allSettled([measured])
  do await work()
  while ((await Promise.race([ended, Promise.resolve()])) === undefined)
  return measured
}

function rateSince(startMs: number, bytes: number): number {
  return bytes / 1000 / (performance.now() - startMs)
}

/** From all sockets and files: the log, its units, and the requests of clients. */
function readBytesOf({ brokerPid }: Broker): number {
  return Number(/^rchar: (\d+)$/m.exec(readFileSync(`/proc/${brokerPid}/io`, 'latin1'))?.[1])
}
