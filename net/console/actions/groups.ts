/** Switches groups on, deletes them, and gives one of their consumers a message. */
import { groupConfig, groupConnections } from '../../client/admin/group-requests.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import type { ConsumedDirectly } from '../action-answers.ts'
import type { Actions } from '../api.ts'
import type { Input } from '../input.ts'
import { messageAt } from '../questions/messages.ts'
import { invalid, notFound } from '../refusals.ts'
import { changeMasters, type Workspace } from '../workspace.ts'
import { removeLimitsOf } from './rate-limits.ts'

const SUCCESSES: ReadonlySet<string> = new Set(['CR_SUCCESS', 'CR_COMMIT'])

export const groupActions: Actions = {
  'enable-group': (workspace, input) => enable(workspace, input),
  'delete-group': (workspace, input) => remove(workspace, input),
  consume: (workspace, input) => consume(workspace, input),
}

async function enable({ admin }: Workspace, input: Input): Promise<object> {
  const group = input.text('group')
  await changeMasters(admin, async (broker) => {
    const config = await groupConfig(admin, broker, group)
    if (config === undefined || config.consumeEnable) return
    const { attributes: _, ...settings } = config
    await admin.groups.save(broker, { ...settings, consumeEnable: true })
  })
  return {}
}

async function remove({ admin, watch }: Workspace, input: Input): Promise<object> {
  const group = input.text('group')
  const connected = await inParallel(watch.masters, (broker) => {
    return groupConnections(admin, broker, group)
  })
  if (connected.some((connection) => connection !== undefined)) {
    throw invalid('{group} has connected consumers, which would re-create it. Stop them first.', {
      group,
    })
  }
  await changeMasters(admin, (broker) => admin.groups.deleteOn(broker, group, true))
  // A limit for sends is that of the producer group with this name.
  await removeLimitsOf(admin, `Group:${group}`, ['consume'])
  return {}
}

/** Lets one consumer of a group consume a message, and tells how that went. */
async function consume({ admin, watch }: Workspace, input: Input): Promise<ConsumedDirectly> {
  const group = input.text('group')
  const topic = input.text('topic')
  const message = await messageAt(admin, topic, input.text('place'))
  const broker = watch.brokerOf(message?.queue.brokerName ?? '')
  if (message === undefined || broker === undefined) throw notFound('The message has expired.')
  const connection = await groupConnections(admin, broker, group)
  const [client] = connection?.connectionSet ?? []
  if (client === undefined) {
    throw notFound('{group} has no consumer connected to {brokerName}.', { ...broker, group })
  }
  const { clientId } = client
  const result = await admin.messages.consumeDirectly(message, group, clientId)
  const { consumeResult, remark, spentTimeMills } = result
  const isSuccess = SUCCESSES.has(consumeResult)
  return { clientId, isSuccess, tookMs: spentTimeMills, remark: remark ?? consumeResult }
}
