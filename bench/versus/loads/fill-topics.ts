import { setTimeout as sleep } from 'node:timers/promises'
import type { BenchLoad, Fill } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import { runReportedLoad, UNTIMED } from './bench-command.ts'

/** Time for a broker to build its queues: RocketMQ creates 400 a second. */
const SEEN_MS_MAX = 240_000
const POLL_MS = 1000
const SEND_ATTEMPTS = 5

/** Sends messages to topics and waits until the queues have all of them. */
export async function fillTopics(
  { load, topicWords, messageCount }: Fill,
  place: BrokerPlace,
): Promise<void> {
  await sendAll(load, messageCount, place)
  const endMs = performance.now() + SEEN_MS_MAX
  for (;;) {
    const seenCount = await storedCount(topicWords, place)
    if (seenCount >= messageCount) return
    if (performance.now() > endMs) {
      const seconds = SEEN_MS_MAX / 1000
      const found = `${seenCount} of ${messageCount} messages`
      throw new Error(`its queues have ${found} ${seconds} s after the last ack`)
    }
    await sleep(POLL_MS)
  }
}

/** RocketMQ rejects sends that have waited for 200 ms. Others are sent in their place. */
async function sendAll(load: BenchLoad, messageCount: number, place: BrokerPlace): Promise<void> {
  let missingCount = messageCount
  for (let attempt = 0; attempt < SEND_ATTEMPTS && missingCount > 0; attempt++) {
    const words = [...load.words, '--count', String(missingCount)]
    const { report } = await runReportedLoad({ ...load, words }, place, UNTIMED)
    missingCount -= report.messageCount
  }
  if (missingCount > 0) throw new Error(`${missingCount} messages to fill the topics were rejected`)
}

async function storedCount(topicWords: readonly string[], place: BrokerPlace): Promise<number> {
  const one: BenchLoad = { benchmark: 'consume', words: [...topicWords, '--count', '1'] }
  const { report } = await runReportedLoad(one, place, UNTIMED)
  return report.storedCount ?? 0
}
