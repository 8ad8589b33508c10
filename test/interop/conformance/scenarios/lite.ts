import { setTimeout as sleep } from 'node:timers/promises'
import { numbered, type Stage, sortedBodies } from '../stage.ts'

/** The next consumer of the group gets polled messages again until they are committed. */
export async function liteSubscribe(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(2)
  const producer = await stage.producer()
  const messages = numbered('message', 12).map((message, at) => ({
    ...message,
    tags: `t${at % 2}`,
  }))
  await producer.send({ topic, messages })
  const first = await stage.lite({ topic, expression: 't0' })
  const polled = await first.pollAll(topic, 6)
  await first.stop()
  const second = await stage.lite({ topic, expression: 't0' })
  const uncommitted = await second.pollAll(topic, 6)
  await second.do({ action: 'commit', topic })
  await second.stop()
  const third = await stage.lite({ topic, expression: 't0' })
  await producer.send({ topic, messages: [{ body: 'new', tags: 't0' }] })
  return {
    polled: sortedBodies(polled),
    uncommitted: sortedBodies(uncommitted),
    committed: sortedBodies(await third.pollAll(topic, 1)),
  }
}

/** With automatic commit, the next consumer of the group does not get polled messages again. */
export async function liteAutoCommit(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(1)
  const producer = await stage.producer()
  await producer.send({ topic, messages: numbered('message', 5) })
  const first = await stage.lite({ topic, autoCommit: true })
  const polled = await first.pollAll(topic, 5)
  // RocketMQ's client commits during a poll, at most every five seconds.
  await sleep(5_500)
  await first.do({ action: 'poll', topic, timeoutMs: 100 })
  await first.stop()
  const second = await stage.lite({ topic })
  await producer.send({ topic, messages: [{ body: 'new' }] })
  return { polled: sortedBodies(polled), again: sortedBodies(await second.pollAll(topic, 1)) }
}

/**
 * Reads assigned queues from chosen offsets and times. Each seek follows an empty poll, when the
 * pull waits at the broker. RocketMQ's client can lose a seek that meets a pull task between two
 * pulls: the task that the seek cancels takes the new offset with it.
 */
export async function liteAssign(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(2)
  const producer = await stage.producer()
  for (const queueId of [0, 1]) {
    await producer.send({ topic, queueIds: [queueId], messages: numbered(`of ${queueId}`, 5) })
  }
  await sleep(50)
  const atMs = Date.now()
  await sleep(50)
  await producer.send({ topic, queueIds: [1], messages: numbered('late', 2) })
  const lite = await stage.lite()
  await lite.do({ action: 'assign', topic, queueIds: [1] })
  const queue = { topic, queueIds: [1] }
  const places = [
    { name: 'offset', place: { to: 3 }, restCount: 4 },
    { name: 'first', place: { to: 'first' }, restCount: 7 },
    { name: 'last', place: { to: 'last' }, restCount: 0 },
    { name: 'time', place: { atMs }, restCount: 2 },
  ]
  const facts: Record<string, unknown> = { assigned: sortedBodies(await lite.pollAll(topic, 7)) }
  for (const { name, place, restCount } of places) {
    await lite.do({ action: 'seek', ...queue, ...(place as { readonly to: number }) })
    facts[name] = sortedBodies(await lite.pollAll(topic, restCount))
  }
  await lite.do({ action: 'seek', ...queue, to: 2 })
  const polled = await lite.pollAll(topic, 5)
  await lite.do({ action: 'commit', topic })
  return {
    ...facts,
    polled: sortedBodies(polled),
    committed: await lite.do({ action: 'committed', ...queue }),
    isBeyondRefused: (await lite.try({ action: 'seek', ...queue, to: 100 })).failure !== undefined,
  }
}

/** A paused queue delivers nothing until it is resumed. */
export async function litePause(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(2)
  const producer = await stage.producer()
  const lite = await stage.lite()
  await lite.do({ action: 'assign', topic })
  await lite.do({ action: 'poll', topic, timeoutMs: 500 })
  await lite.do({ action: 'pause', topic, queueIds: [0] })
  // A waiting pull may still return the first message.
  await producer.send({ topic, queueIds: [0], messages: [{ body: 'waiting-pull' }] })
  const early = await lite.pollAll(topic, 0)
  for (const queueId of [0, 1]) {
    await producer.send({ topic, queueIds: [queueId], messages: numbered(`of ${queueId}`, 3) })
  }
  const paused = await lite.pollAll(topic, 3)
  await lite.do({ action: 'resume', topic, queueIds: [0] })
  const resumed = await lite.pollAll(topic, 3)
  return {
    paused: sortedBodies(paused).filter((body) => body !== 'waiting-pull'),
    all: sortedBodies([...early, ...paused, ...resumed]),
  }
}

/** Results of pulls at offsets inside and outside of a queue. */
export async function pullCodes(stage: Stage): Promise<unknown> {
  const topic = await stage.createTopic(1)
  const empty = await stage.createTopic(1, `${stage.topic}-empty`)
  const producer = await stage.producer()
  const messages = numbered('message', 6).map((message) => ({ ...message, tags: 'tag' }))
  await producer.send({ topic, messages })
  const places = [
    { offset: 0, expression: '*' },
    { offset: 4, expression: 'tag' },
    { offset: 0, expression: 'other' },
    { offset: 6, expression: '*' },
    { offset: 7, expression: '*' },
    { offset: 1_000, expression: '*' },
    { offset: 0, expression: '*', topic: empty },
    { offset: 5, expression: '*', topic: empty },
    { offset: 0, expression: '*', queueId: 3 },
  ]
  const results = []
  for (const place of places) results.push({ ...place, ...(await tryPull(stage, place)) })
  return results
}

async function tryPull(stage: Stage, place: Parameters<Stage['pullOnce']>[0]): Promise<object> {
  try {
    return await stage.pullOnce(place)
  } catch (error) {
    // The message of the error differs between clients.
    return { isRefused: error instanceof Error }
  }
}
