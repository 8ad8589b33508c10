/** Creates, changes and deletes topics. */
import { parseReserveTime, RESERVE_TIME } from '../../protocol/reserve-time.ts'
import { PERMISSION } from '../../protocol/topic-route.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import { invalid } from '../refusals.ts'
import { changeMasters, type Workspace } from '../workspace.ts'

const QUEUES_MAX = 1024
const TYPES: ReadonlySet<string> = new Set(['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION', 'MIXED'])

export const topicActions: Actions = {
  'save-topic': (workspace, input) => save(workspace, input),
  'delete-topic': (workspace, input) => remove(workspace, input),
}

/** What the input leaves out stays as it is. */
async function save({ admin, watch }: Workspace, input: Input): Promise<object> {
  const topicName = input.text('name')
  const queueCount = input.integer('queueCount')
  if (queueCount < 1 || queueCount > QUEUES_MAX) {
    throw invalid('A topic has 1 to {count} queues on each broker.', { count: QUEUES_MAX })
  }
  const type = input.optionalText('type')
  if (type !== undefined && !TYPES.has(type)) throw invalid('There is no type {type}.', { type })
  const reserveTime = input.optionalText('reserveTime')
  if (reserveTime !== undefined && parseReserveTime(reserveTime) === undefined) {
    throw invalid('The retention must be a time such as 90s, 30m, 12h or 2d.')
  }
  const changes = [
    type && `+message.type=${type}`,
    reserveTime && `+${RESERVE_TIME}=${reserveTime}`,
  ]
  const attributeChanges = changes.filter((change) => change !== undefined).join(',') || undefined
  await watch.start()
  await changeMasters(admin, async (broker) => {
    const known = await admin.topics.config(broker, topicName)
    const { attributes: _, ...before } = known ?? {
      attributes: undefined,
      order: false,
      perm: PERMISSION.READ | PERMISSION.WRITE,
      topicFilterType: 'SINGLE_TAG',
      topicName,
      topicSysFlag: 0,
    }
    // Messages in a queue that is taken away would be out of reach.
    const readQueueNums = Math.max(queueCount, known?.readQueueNums ?? 0)
    const queues = { readQueueNums, writeQueueNums: queueCount }
    await admin.topics.save(broker, { ...before, ...queues, attributeChanges })
  })
  return {}
}

async function remove({ admin, watch }: Workspace, input: Input): Promise<object> {
  const topic = input.text('name')
  const clusters = new Set(watch.masters.map(({ clusterName }) => clusterName))
  for (const cluster of clusters) await admin.topics.delete(topic, cluster)
  return {}
}
