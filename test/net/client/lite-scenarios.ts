/** What the client does with lite topics, on Agena's brokers and on RocketMQ's. */
import { expect, test } from 'vitest'
import { AdminClient } from '../../../net/client/admin/index.ts'
import {
  Producer,
  PushConsumer,
  type ReceivedMessage,
  SimpleConsumer,
  silentLogger,
} from '../../../net/client/index.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { newName } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'

export const SOON = { timeout: 60_000 }
export const OPTIONS = { timeout: 120_000 }

export interface LitePlace {
  readonly nameServer: string
  readonly brokers: readonly string[]
}

/** Creates a parent and a group. A body such as `ann:0` begins with its lite topic. */
export async function openChats({ brokers, nameServer }: LitePlace, attributes = '') {
  const [topic, group] = [newName('Chats'), newName('gateways')]
  const client = { nameServers: [nameServer], logger: silentLogger, requestTimeoutMs: 30_000 }
  const agena = async (words: string, input = ''): Promise<string> => {
    const end = await callAgena([...words.split(' '), '-n', nameServer], { input })
    if (end.exitCode !== 0) throw new Error(end.stderr)
    return end.stdout
  }
  for (const broker of brokers) {
    await agena(`admin updateTopic -b ${broker} -t ${topic} -a +message.type=LITE`)
    const bound = `+lite.bind.topic=${topic}${attributes}`
    await agena(`admin updateSubGroup -b ${broker} -g ${group} -o true --attributes ${bound}`)
  }
  await using admin = new AdminClient(client)
  const brokersOf = async () => (await admin.topics.route(topic)).brokerDatas
  await expect.poll(brokersOf, SOON).toHaveLength(brokers.length)
  const producer = await Producer.start({ ...client, group: 'writers', sendTimeoutMs: 30_000 })
  return {
    topic,
    group,
    client,
    agena,
    producer,
    options: { ...client, group, parentTopic: topic },
    async send(...bodies: string[]): Promise<void> {
      for (const body of bodies) await producer.send({ topic, liteTopic: body.split(':')[0], body })
    },
    [Symbol.asyncDispose]: () => producer.close(),
  }
}

/** Receives and acknowledges messages. @returns their lite topics and offsets, by name */
export async function consume(consumer: SimpleConsumer, count: number): Promise<string[]> {
  const all: ReceivedMessage[] = []
  while (all.length < count) {
    const messages = await consumer.receive()
    await consumer.ack(messages)
    all.push(...messages)
  }
  all.sort((left, right) => left.liteTopic!.localeCompare(right.liteTopic!))
  return all.map(({ liteTopic, queueOffset }) => `${liteTopic}:${queueOffset}`)
}

export function testLiteClients(place: () => LitePlace): void {
  testDeliveries(place)
  testGroupsAndCommands(place)
}

function testDeliveries(place: () => LitePlace): void {
  test('a simple consumer gets its names in order, from their start', OPTIONS, async () => {
    await using chats = await openChats(place())
    await chats.send('ann:0', 'cy:0', 'bo:0', 'ann:1', 'cy:1', 'cy:2')
    await using consumer = await SimpleConsumer.start({
      ...chats.options,
      liteTopics: ['ann', 'bo'],
    })
    expect(await consume(consumer, 3)).toEqual(['ann:0', 'ann:1', 'bo:0'])
    await consumer.unsubscribeLite('ann')
    await chats.send('ann:2')
    await consumer.subscribeLite('cy', { offset: 2 })
    const first = await consumer.receive({ timeoutMs: SOON.timeout })
    expect(first).toMatchObject([{ liteTopic: 'cy', queueOffset: 2, reconsumeTimes: 0 }])
    await consumer.extend(first, 0)
    const again = await consumer.receive({ timeoutMs: SOON.timeout })
    expect(again).toMatchObject([{ liteTopic: 'cy', queueOffset: 2, reconsumeTimes: 1 }])
  })

  test('a listener that fails holds up one name, until the dead letter', OPTIONS, async () => {
    await using chats = await openChats(place())
    const seen: string[] = []
    await using _consumer = await PushConsumer.start({
      ...chats.options,
      liteTopics: ['ann', 'bo'],
      reconsumeTimesMax: 1,
      suspendMs: 10,
      onMessage: async ([message]) => {
        const body = String(message!.body)
        if (body === 'ann:0') await until(() => seen.includes('bo:0'))
        seen.push(body)
        if (body === 'ann:0') throw new Error('failed')
        return 'success'
      },
    })
    await chats.send('ann:0', 'ann:1', 'bo:0')
    await expect.poll(() => seen, SOON).toEqual(['bo:0', 'ann:0', 'ann:0', 'ann:1'])
    const words = `consume -t %DLQ%${chats.group} --from first --count 1 --wait`
    expect(await chats.agena(words)).toBe('ann:0\n')
    const resend = `dlq resend ${chats.group} --all`
    await expect(chats.agena(resend)).rejects.toThrow('--to-topic')
    await chats.agena(`${resend} --to-topic`)
    await expect.poll(() => seen.slice(4), SOON).toEqual(['ann:0', 'ann:0'])
  })
}

function testGroupsAndCommands(place: () => LitePlace): void {
  test('a member of an exclusive group learns of its eviction', OPTIONS, async () => {
    await using chats = await openChats(place(), ',+lite.sub.model=Exclusive')
    const evicted: string[] = []
    const onEvicted = (name: string) => void evicted.push(name)
    await using first = await SimpleConsumer.start({
      ...chats.options,
      liteTopics: ['ann', 'bo'],
      onEvicted,
    })
    await using second = await SimpleConsumer.start({ ...chats.options, liteTopics: ['ann'] })
    await expect.poll(() => [evicted, first.liteTopics], SOON).toEqual([['ann'], ['bo']])
    await chats.send('ann:0', 'bo:0')
    expect([await consume(first, 1), await consume(second, 1)]).toEqual([['bo:0'], ['ann:0']])
  })

  test('a member of a wildcard group gets all names, and can name none', OPTIONS, async () => {
    await using chats = await openChats(place(), ',+lite.sub.wildcard=true')
    await using consumer = await SimpleConsumer.start(chats.options)
    const refused = { code: 'CLIENT_REQUEST_REFUSED' }
    await expect(consumer.subscribeLite('ann')).rejects.toMatchObject(refused)
    await chats.send('ann:0', 'bo:0')
    expect([await consume(consumer, 2), consumer.liteTopics]).toEqual([['ann:0', 'bo:0'], []])
  })

  test('the commands send, consume and list lags', OPTIONS, async () => {
    await using chats = await openChats(place())
    const { agena, group, topic } = chats
    await chats.send('bo:0')
    await agena(`produce -t ${topic} --lite-topic ann`, 'a\nb\nc\n')
    const words = `consume -t ${topic} --lite-topic ann`
    expect(await agena(`${words} --from first --count 3`)).toBe('a\nb\nc\n')
    const printed = JSON.parse(await agena(`${words} -g ${group} --count 1 --json`))
    expect(printed).toMatchObject({ liteTopic: 'ann', body: 'a' })
    expect(await agena(`consume -t ${topic} --lite-lag`)).toBe(`ann ${group} 2\n`)
  })

  test('the admin commands read a light queue', OPTIONS, async () => {
    await using chats = await openChats(place())
    const { agena, producer, topic } = chats
    const { queue } = await producer.send({ topic, liteTopic: 'ann', body: 'ann:0' })
    await chats.send('bo:0', 'ann:1')
    const name = `%LMQ%$${topic}$ann`
    const bodies = async () =>
      (await agena(`admin printMsg -t ${name} -l ${topic}`)).match(/\w+:\d$/gm)
    await expect.poll(bodies, SOON).toEqual(['ann:0', 'ann:1'])
    const at = `-t ${name} -b ${queue.brokerName} -i 0 -o 1 -r ${topic}`
    expect(await agena(`admin queryMsgByOffset ${at} -f UTF-8`)).toMatch(/Message Body: +ann:1/)
    await expect(agena(`consume -t ${name}`)).rejects.toThrow('printMsg')
  })
}
