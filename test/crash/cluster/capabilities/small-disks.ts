/**
 * Once producers stop and consumers run, every broker accepts sends again without an operator, and
 * the consumers have all acknowledged messages. The brokers have their default rules of retention.
 */
import { randomBytes } from 'node:crypto'
import { globSync, readFileSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { KIB, MIB } from '../../../../engine/base/units.ts'
import { PushConsumer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import type { ElectedGroup } from '../servers/elected-group.ts'
import type { Member } from '../servers/member.ts'
import { DISK_MEGABYTES, SEGMENT_BYTES } from '../servers/settings.ts'
import { SCRATCH_TOPIC, type World } from '../world.ts'

const TOPIC = 'ShopBulk'
const GROUP = 'shop-bulk'
export const SMALL_DISK_SETTINGS = {
  keepUnconsumedMessages: 'auto',
  cleanFileForciblyEnable: 'auto',
  diskFreeBytesMin: 256 * KIB,
}
const BODY = randomBytes(SEGMENT_BYTES / 12)
/** Like a disk of many gigabytes, it must not fill between two reports of a slave. */
const FILL_MS = 8_000
/** Time in which the scheduled messages of one step are sent, on a busy machine too. */
const DELAY_MS = 20_000
/** Members are down for this long before and after the time of delivery. */
const AWAY_MS = 1_000
/** Of the messages, one in so many fails. */
const FAILING_SHARE = 10

/** What fills the disks. The last two are backlogs in which some messages fail. */
const LOADS = ['backlog', 'timers', 'retries', 'deadLetters'] as const
const SMALL = ['all', 'slaves', 'oneSlave'] as const
/** Who is down while the scheduled messages fall due. */
const AWAY = ['nobody', 'master', 'slaves'] as const
type Load = (typeof LOADS)[number]

interface Scenario {
  readonly small: readonly Member[]
  readonly megabytes: number
  readonly load: Load
  readonly away: (typeof AWAY)[number]
}

export function smallDisks(world: World<ElectedGroup>): Capability {
  const disks = new SmallDisks(world)
  const fillUp = operation({
    weight: 1,
    isFault: true,
    isExclusive: true,
    choices: { load: LOADS, small: SMALL, megabytes: [8, 3], away: AWAY },
    async run({ small, ...rest }) {
      const { master } = await world.group.term()
      const slaves = world.group.members.filter((member) => member !== master)
      const members = { all: world.group.members, slaves, oneSlave: slaves.slice(0, 1) }[small]
      await world.group.timeline.during(() => disks.fillAndDrain({ ...rest, small: members }))
      return true
    },
  })
  return { operations: { fillUp } }
}

class SmallDisks {
  readonly #world: World<ElectedGroup>
  /** The keys of the acknowledged messages that the group has not dealt with. */
  readonly #owed = new Set<string>()
  #count = 0

  constructor(world: World<ElectedGroup>) {
    this.#world = world
  }

  async fillAndDrain({ small, megabytes, load, away }: Scenario): Promise<void> {
    const { findings, group } = this.#world
    await this.#world.saveTopic(TOPIC, 1, 'master')
    await this.#world.consumerGroup(GROUP)
    // From here on, the group reads the topic.
    await this.#drain('backlog')
    for (const { disk } of small) disk!.resize(megabytes)
    const dueMs = Date.now() + DELAY_MS
    const pauseMs = (FILL_MS * BODY.length) / (megabytes * MIB)
    await this.#fill(small, pauseMs, load === 'timers' ? { deliverAt: dueMs } : {})
    if (away !== 'nobody') await this.#restartAfter(dueMs, away)
    await this.#drain(load)
    for (const { disk } of small) disk!.resize(DISK_MEGABYTES)
    for (const { name, logPath } of group.members) {
      const [loss] =
        /^.*(is not delivered|expired before).*$/m.exec(readFileSync(logPath, 'utf8')) ?? []
      if (loss !== undefined) findings.add('false-alarm', `${name}: ${loss}`)
    }
    findings.trace(`drained after ${this.#count} messages`)
  }

  /** Sends until that is rejected. Without one slave the group goes on, far ahead of it. */
  async #fill(
    small: readonly Member[],
    pauseMs: number,
    delay: { deliverAt?: number },
  ): Promise<void> {
    let aheadCount = small.length === 1 ? 200 : Number.POSITIVE_INFINITY
    for (; aheadCount > 0; await sleep(pauseMs)) {
      const outcome = await this.#send(delay)
      if (outcome !== true && outcome.includes('disk space') && (await this.#isHeld(small))) return
      if (small.length === 1 && (await this.#isHeld(small))) aheadCount -= 1
    }
  }

  async #restartAfter(dueMs: number, away: 'master' | 'slaves'): Promise<void> {
    const { group } = this.#world
    const { master } = await group.term()
    const members = group.members.filter((member) => (member === master) === (away === 'master'))
    await sleep(Math.max(0, dueMs - Date.now() - AWAY_MS))
    await Promise.all(members.map((member) => member.stop('SIGKILL')))
    await sleep(2 * AWAY_MS)
    await group.timeline.duringRestart(async () => {
      await Promise.all(members.map((member) => member.start()))
    })
  }

  async #drain(load: Load): Promise<void> {
    const { findings, group } = this.#world
    const failed = new Set<string>()
    await using _consumer = await PushConsumer.start({
      ...this.#world.clientOptions,
      group: GROUP,
      subscriptions: { [TOPIC]: '*', [SCRATCH_TOPIC]: '*' },
      consumeFrom: 'first',
      persistIntervalMs: 200,
      onMessage: async ([message], context) => {
        const [key = ''] = message!.keys
        const mayFail = load === 'retries' || load === 'deadLetters'
        const fails = mayFail && Number(key) % FAILING_SHARE === 1 && !failed.has(key)
        if (!fails || load === 'deadLetters') this.#owed.delete(key)
        if (!fails) return 'success'
        failed.add(key)
        context.delayLevel = load === 'retries' ? 1 : -1
        return 'later'
      },
    })
    const isConsumed = async () =>
      this.#owed.size === 0 || `${this.#owed.size} messages are missing`
    await findings.insist('message-missed', isConsumed)
    await findings.insist('disk-drains', async () => {
      const shortages = await Promise.all(group.members.map((one) => this.#shortageOf(one)))
      const shortage = shortages.find((text) => text !== undefined)
      // A member that was away for the whole log begins anew. An operator deletes the old one.
      const [, cuts] = /run rm (\S+\/cut-\*)/.exec(shortages.join()) ?? []
      if (cuts !== undefined) for (const path of globSync(cuts)) rmSync(path)
      const areInSync = await Promise.all(group.members.map((one) => group.isInSync(one)))
      return shortage ?? (areInSync.includes(false) ? 'a member is not in sync' : this.#send({}))
    })
    await findings.insist('message-missed', isConsumed)
  }

  async #send(delay: { deliverAt?: number }): Promise<true | string> {
    const keys = String(this.#count++)
    const producer = await this.#world.producer()
    this.#owed.add(keys)
    const result = await attempt(() => producer.send({ topic: TOPIC, keys, body: BODY, ...delay }))
    if (!(result instanceof Error) && result.status === 'SEND_OK') return true
    this.#owed.delete(keys)
    return result instanceof Error ? result.message : result.status
  }

  async #isHeld(members: readonly Member[]): Promise<boolean> {
    const shortages = await Promise.all(members.map((member) => this.#shortageOf(member)))
    return shortages.some(
      (text) => text?.includes('hold the oldest segment') || text?.includes('waits for'),
    )
  }

  async #shortageOf({ address, name }: Member): Promise<string | undefined> {
    const text = (await this.#world.admin.ask(address, RequestCode.GET_HEALTH)).body.toString()
    return text.includes('not enough free disk space') ? `${name}: ${text}` : undefined
  }
}
