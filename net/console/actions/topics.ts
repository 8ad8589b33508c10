/** Creates, changes and deletes topics. */
import { parseReserveTime, RESERVE_TIME } from '../../protocol/reserve-time.ts'
import { PERMISSION } from '../../protocol/topic-route.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import { alreadyExists, invalid, notFound, unavailable } from '../refusals.ts'
import { changeMasters, createOnMasters, type Workspace } from '../workspace.ts'
import { removeLimitsOf } from './rate-limits.ts'

const QUEUES_MAX = 1024
const MESSAGE_TYPE = 'message.type'
const TYPES: ReadonlySet<string> = new Set(['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'MIXED'])

export const topicActions: Actions = {
  'create-topic': (workspace, input) => create(workspace, input),
  'save-topic': (workspace, input) => save(workspace, input),
  'delete-topic': (workspace, input) => remove(workspace, input),
}

async function create({ admin, watch }: Workspace, input: Input): Promise<object> {
  const topicName = input.text('name')
  const queueCount = checkedQueueCount(input.integer('queueCount'))
  const type = input.text('type')
  if (!TYPES.has(type)) throw invalid('There is no type {type}.', { type })
  const reserveTime = reserveTimeIn(input)
  const retention = reserveTime === undefined ? '' : `,+${RESERVE_TIME}=${reserveTime}`
  const settings = {
    topicName,
    readQueueNums: queueCount,
    writeQueueNums: queueCount,
    order: false,
    perm: PERMISSION.READ | PERMISSION.WRITE,
    topicFilterType: 'SINGLE_TAG',
    topicSysFlag: 0,
    attributeChanges: `+${MESSAGE_TYPE}=${type}${retention}`,
  }
  await watch.start()
  await createOnMasters(admin, {
    find: (broker) => admin.topics.config(broker, topicName),
    isSame: ({ attributes, writeQueueNums }) =>
      writeQueueNums === queueCount &&
      attributes?.get(MESSAGE_TYPE) === type &&
      attributes.get(RESERVE_TIME) === reserveTime,
    create: (broker) => admin.topics.save(broker, settings),
    taken: () => alreadyExists('The topic {name} already exists.', { name: topicName }),
  })
  return {}
}

/** Changes a topic on the masters that have it. What the input leaves out stays as it is. */
async function save({ admin, watch }: Workspace, input: Input): Promise<object> {
  const name = input.text('name')
  const queueCount = input.optionalInteger('queueCount')
  if (queueCount !== undefined) checkedQueueCount(queueCount)
  const reserveTime = reserveTimeIn(input)
  const attributeChanges = reserveTime && `+${RESERVE_TIME}=${reserveTime}`
  let isFound = false
  await watch.start()
  await changeMasters(admin, async (broker) => {
    const known = await admin.topics.config(broker, name)
    if (known === undefined) return
    isFound = true
    const { attributes: _, ...before } = known
    // Messages in a queue that is taken away would be out of reach.
    const readQueueNums = Math.max(queueCount ?? 0, known.readQueueNums)
    const queues = { readQueueNums, writeQueueNums: queueCount ?? known.writeQueueNums }
    await admin.topics.save(broker, { ...before, ...queues, attributeChanges })
  })
  if (isFound) return {}
  throw notFound('No broker has the topic {name}.', { name })
}

function checkedQueueCount(count: number): number {
  if (count >= 1 && count <= QUEUES_MAX) return count
  throw invalid('A topic has 1 to {count} queues on each broker.', { count: QUEUES_MAX })
}

function reserveTimeIn(input: Input): string | undefined {
  const time = input.optionalText('reserveTime')
  if (time === undefined || parseReserveTime(time) !== undefined) return time
  throw invalid('The retention must be a time such as 90s, 30m, 12h or 2d.')
}

async function remove({ admin }: Workspace, input: Input): Promise<object> {
  const topic = input.text('name')
  const clusters = new Set((await admin.masters()).map(({ clusterName }) => clusterName))
  if (clusters.size === 0) throw unavailable('No master is registered.')
  for (const cluster of clusters) await admin.topics.delete(topic, cluster)
  await removeLimitsOf(admin, `Topic:${topic}`)
  return {}
}
