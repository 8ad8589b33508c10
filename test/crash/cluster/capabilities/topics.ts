/** Topics and plain messages: the queues of the master have exactly what the model has. */
import type { StoredMessage } from '../../../../engine/format/stored-message.ts'
import { decodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { TopicStatsTable } from '../../../../net/protocol/topic-stats.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { type Capability, operation } from '../capability.ts'
import { ABSENT } from '../model/decision-table.ts'
import type { TopicModel } from '../model/topic-model.ts'
import type { Member } from '../servers/member.ts'
import { ADMIN } from '../servers/settings.ts'
import { LOAD_TOPIC, TOPICS, VIA, type World } from '../world.ts'

const QUEUE_COUNT_MAX = 4
/** The messages of one round of the load. The producer would compress longer ones. */
const LOAD_PADDINGS = [0, 90, 1_200, 2_500, 2_500, 2_500]

interface QueueRange {
  readonly queueId: number
  readonly minOffset: number
  readonly maxOffset: number
}

export function topics(world: World): Capability {
  return {
    operations: { ...adminOperations(world), ...sendOperations(world) },
    async load() {
      const topic = await world.topic(LOAD_TOPIC)
      const sends = LOAD_PADDINGS.map((padding, at) => {
        return world.tryToSend(topic, { kind: 'plain', queueId: at % topic.queues.length, padding })
      })
      return (await Promise.all(sends)).every((sent) => typeof sent !== 'string')
    },
    async check() {
      const { master, found } = await world.read((member) => queueCounts(world, member))
      world.topicTable.check(master.name, found)
      await Promise.all([...world.topics.values()].map((topic) => audit(world, topic)))
    },
    async report(member) {
      const counts = await queueCounts(world, member)
      const ranges = []
      for (const name of world.topics.keys()) {
        ranges.push(name in counts ? await rangesOf(world, member, name) : [])
      }
      return { topics: counts, 'queue-ranges': ranges }
    },
    async exercise() {
      for (const topic of world.topics.values()) {
        for (const queueId of topic.queues.keys()) {
          await world.send(topic, { kind: 'plain', queueId })
        }
      }
    },
  }
}

function adminOperations(world: World): Capability['operations'] {
  return {
    createTopic: operation({
      weight: 2,
      preparation: 'deleteTopic',
      choices: { topic: TOPICS, queues: [1, 2, 3], via: VIA },
      async run({ topic, queues, via }) {
        if (world.topics.has(topic)) return false
        await world.topic(topic, queues, via)
        return true
      },
    }),
    createTopicBySend: operation({
      weight: 1,
      preparation: 'deleteTopic',
      choices: { topic: TOPICS, queues: [1, 2] },
      async run({ topic: name, queues }) {
        if (world.topics.has(name)) return false
        const topic = world.addTopic(name, queues)
        await world.decide('master', async () => {
          const message = topic.newMessage({ kind: 'plain', queueId: 0 })
          const { master } = await world.group.term()
          const fields = sendFields(name, { d: queues })
          const body = Buffer.from(message.body)
          const sent = await world.ask(master, RequestCode.SEND_MESSAGE_V2, fields, { body })
          message.fate = 'required'
          message.physicalOffset = Number.parseInt(sent.extFields.get('msgId')!.slice(-16), 16)
        })
        return true
      },
    }),
    growTopic: operation({
      weight: 2,
      choices: { topic: TOPICS, via: VIA },
      async run({ topic: name, via }) {
        const topic = await world.topic(name)
        const queueId = topic.queues.length
        if (queueId === QUEUE_COUNT_MAX) return false
        await world.saveTopic(name, queueId + 1, via)
        topic.grow()
        await world.send(topic, { kind: 'plain', queueId })
        return true
      },
    }),
    deleteTopic: operation({
      weight: 4,
      preparation: 'send; consume; send; sendTimed delayMs=3000',
      choices: { topic: TOPICS, via: VIA },
      run: ({ topic, via }) => deleteTopic(world, topic, via),
    }),
  }
}

/** @returns whether the topic existed */
export async function deleteTopic(
  world: World,
  name: string,
  via: (typeof VIA)[number],
): Promise<boolean> {
  const topic = world.topics.get(name)
  if (topic === undefined) return false
  await world.decide(via, (address) => world.admin.topics.deleteOn(address, name))
  topic.isDeleted = true
  world.topics.delete(name)
  world.topicTable.write(name, ABSENT, true)
  return true
}

function sendOperations(world: World): Capability['operations'] {
  return {
    send: operation({
      weight: 10,
      choices: {
        topic: TOPICS,
        count: [1, 5, 20],
        padding: [0, 90, 1_200],
        isOrdered: [false, true],
      },
      async run({ topic: name, count, padding, isOrdered }) {
        const topic = await world.topic(name)
        const send = (at: number) => {
          return world.send(topic, { kind: 'plain', queueId: at % topic.queues.length, padding })
        }
        if (isOrdered) for (let at = 0; at < count; at += 1) await send(at)
        else await Promise.all(Array.from({ length: count }, (_, at) => send(at)))
        return true
      },
    }),
  }
}

/** Reads all queues of a topic from the master, and compares them with the model. */
export async function audit(world: World, topic: TopicModel): Promise<void> {
  const knownEnds = topic.queues.map(({ end }) => end)
  const { master, found } = await world.read(async (member) => {
    // The check of the topic table reports a missing topic.
    if ((await world.admin.topics.config(member.address, topic.name)) === undefined) return []
    const ranges = await rangesOf(world, member, topic.name)
    return Promise.all(ranges.map((range) => readQueue(world, member, topic.name, range)))
  })
  for (const { queueId, maxOffset, messages } of found.slice(0, knownEnds.length)) {
    const queue = `topic ${topic.name} on ${master.name}`
    const knownEnd = knownEnds[queueId]!
    if (maxOffset < knownEnd) {
      const detail = `${queue}: queue ${queueId} ends at ${maxOffset}, and had reached ${knownEnd}`
      world.findings.add('queue-end', detail)
    }
    let next = 0
    for (const message of [...messages, undefined]) {
      const lost = topic.firstRetained(queueId, next, message?.queueOffset ?? knownEnd)
      if (lost !== undefined) world.findings.add('message-lost', `${queue} lacks ${lost}`)
      if (message === undefined) break
      topic.observe(message)
      next = message.queueOffset + 1
    }
  }
}

/** Waits until the required messages of a kind are in their queues. */
export async function whenDelivered(world: World, kind: string): Promise<void> {
  await world.findings.eventually(`undelivered-${kind}-message`, async () => {
    for (const topic of world.topics.values()) {
      const unread = () => topic.unread().filter((message) => message.kind === kind)
      if (unread().length > 0) await audit(world, topic)
      const [first, ...others] = unread()
      if (first !== undefined) return `${topic.name} lacks ${first.id} and ${others.length} more`
    }
    return true
  })
}

async function readQueue(world: World, member: Member, topic: string, range: QueueRange) {
  const { queueId } = range
  const messages: StoredMessage[] = []
  for (let queueOffset = range.minOffset; queueOffset < range.maxOffset;) {
    const pulled = await world.pull(member, topic, { queueId, queueOffset })
    messages.push(...pulled.messages)
    if (pulled.next === queueOffset) break
    queueOffset = pulled.next
  }
  return { ...range, messages }
}

export async function rangesOf(world: World, member: Member, topic: string): Promise<QueueRange[]> {
  const code = RequestCode.GET_TOPIC_STATS_INFO
  const { body } = await world.ask(member, code, { topic }, { credentials: ADMIN })
  return decodeBody(TopicStatsTable, body)
    .offsetTable.map(([{ queueId }, { minOffset, maxOffset }]) => ({
      queueId,
      minOffset,
      maxOffset,
    }))
    .sort((left, right) => left.queueId - right.queueId)
}

export async function queueCounts(world: World, member: Member): Promise<Record<string, string>> {
  const configs = [...(await world.admin.topics.configs(member.address))]
  const own = configs.filter(([name]) => /^(Shop|%RETRY%)/.test(name))
  return Object.fromEntries(own.map(([name, { readQueueNums }]) => [name, `${readQueueNums}`]))
}
