/**
 * The causes that the console names for Java's consumers. All groups are stuck at the same time,
 * each for a reason of its own. Without `--long`, the console's clock runs fast.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { silentLogger } from '../../net/client/index.ts'
import { ConsoleServer } from '../../net/console/console-server.ts'
import type { GroupDetail } from '../../net/console/group-answers.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { textOf } from '../net/console/live-view.ts'
import { describeEachSideIfLong } from './lane.ts'
import { numbered, Suite } from './suite.ts'

const HANG_MS = 600_000
/** Consumers are judged when they have run for 45 seconds. */
const CAUSE_MS_MAX = 150_000
const SEND_EVERY_MS = 500
const CLOCK_SPEED = isLong ? 1 : 4

const CAUSES = [
  ['G-hangs', 'Hangs', /: the listener on \S+ has been stalled since …/],
  ['G-one', 'One', /: the listener on \S+ is stuck on one message/],
  ['G-gone', 'Gone', /: no consumer is connected/],
  ['G-off', 'Off', /: consumption is disabled for this group/],
  ['G-differ', 'Differ', /: this topic is subscribed by only 1 of its 2 consumers/],
] as const

describeEachSideIfLong('the console', (side) => {
  const suite = new Suite(side)
  let console: ConsoleServer
  const end = new AbortController()
  let sending: Promise<void> | undefined

  beforeAll(async () => {
    for (const [, topic] of CAUSES) await suite.createTopic(topic, 4)
    await suite.createTopic('Other', 4)
    const hang = { holdMs: HANG_MS }
    const first = { body: 'one 0', holdMs: HANG_MS }
    await suite.startConsumer({ group: 'G-hangs', topic: 'Hangs', rules: [hang] })
    await suite.startConsumer({ group: 'G-one', topic: 'One', rules: [first] })
    const gone = await suite.startConsumer({ group: 'G-gone', topic: 'Gone' })
    await suite.startConsumer({ group: 'G-off', topic: 'Off' })
    await suite.startConsumer({ group: 'G-differ', topic: 'Differ' })
    for (const [, topic] of CAUSES) await suite.produce(topic, numbered(topic.toLowerCase(), 8))
    await suite.received(gone, 8)
    await suite.toolbox.stopConsumer(gone)
    await suite.startConsumer({ group: 'G-differ', topic: 'Other' })
    const broker = suite.cluster.broker
    await suite.admin('updateSubGroup', '-b', broker, '-g', 'G-off', '-s', 'false')
    sending = sendMore()

    speedUpClock()
    const nameServers = [suite.cluster.nameServer]
    const place = { host: '127.0.0.1', port: 0, logger: silentLogger, lateMs: 2000 }
    console = await ConsoleServer.start({ nameServers, ...place })
  })
  afterAll(async () => {
    end.abort()
    await sending
    await console?.close()
    vi.restoreAllMocks()
  })

  async function sendMore(): Promise<void> {
    while (!end.signal.aborted) {
      for (const [, topic] of CAUSES) await suite.produce(topic, numbered('more', 4))
      await delay(SEND_EVERY_MS)
    }
  }

  test.each(CAUSES)('names the cause of %s', async (group, _topic, cause) => {
    const url = `http://127.0.0.1:${console.port}/api/groups/${group}`
    const sentence = async (): Promise<string> => {
      const detail = (await (await fetch(url)).json()) as Partial<GroupDetail>
      return textOf(detail.finding?.says ?? [])
    }
    await expect.poll(sentence, { timeout: CAUSE_MS_MAX, interval: 250 }).toMatch(cause)
  })
})

function speedUpClock(): void {
  const now = Date.now.bind(Date)
  const startMs = now()
  vi.spyOn(Date, 'now').mockImplementation(() => startMs + (now() - startMs) * CLOCK_SPEED)
}
