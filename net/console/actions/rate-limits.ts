/** Rate limits. All masters get the same changes. */
import { isRefusal } from '../../client/admin/admin-calls.ts'
import {
  type AdminClient,
  ClientError,
  type RateLimitName,
  type RateLimitStatus,
} from '../../client/admin/index.ts'
import { inParallel } from '../../client/instance/in-parallel.ts'
import { mayBeUnknownRequest } from '../../protocol/access-failure.ts'
import { flawOfRateLimitName, RATE_DIRECTIONS } from '../../protocol/rate-limit.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { RETRY_PREFIX } from '../../protocol/system-topics.ts'
import type { RateLimitRow } from '../action-answers.ts'
import type { Actions, Questions } from '../api.ts'
import type { Input } from '../input.ts'
import { invalid, notFound } from '../refusals.ts'
import { changeMasters, type Workspace } from '../workspace.ts'

export const rateLimitQuestions: Questions = {
  '/api/rate-limits': (workspace) => list(workspace),
}

export const rateLimitActions: Actions = {
  'save-rate-limit': (workspace, input) => save(workspace, input),
  'delete-rate-limit': (workspace, input) => remove(workspace, input),
}

/** Equal limits of several brokers are one row, with the traffic of all. */
async function list(workspace: Workspace): Promise<readonly RateLimitRow[]> {
  const rows = new Map<string, RateLimitRow>()
  const ofBrokers = await inParallel(await mastersOf(workspace), async (broker) => {
    try {
      const limits = await workspace.admin.rateLimits.list(broker)
      return limits.map((limit) => ({ ...limit, brokers: [broker.brokerName] }))
    } catch (error) {
      // RocketMQ has no rate limits.
      if (isRefusal(error, ResponseCode.REQUEST_CODE_NOT_SUPPORTED)) return []
      throw error
    }
  })
  for (const row of ofBrokers.flat()) {
    const known = rows.get(keyOf(row))
    rows.set(keyOf(row), known === undefined ? row : sumOf(known, row))
  }
  return [...rows].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, row]) => row)
}

/** A rate that the input leaves out stays as it is. */
async function save(workspace: Workspace, input: Input): Promise<object> {
  const limit = {
    ...nameIn(input),
    messagesPerSecond: rateIn(input, 'messagesPerSecond'),
    bytesPerSecond: rateIn(input, 'bytesPerSecond'),
  }
  if (limit.messagesPerSecond === undefined && limit.bytesPerSecond === undefined) {
    throw invalid('Enter a limit for messages, for bytes, or both.')
  }
  if (limit.direction === 'send' && limit.resource.startsWith(`Topic:${RETRY_PREFIX}`)) {
    throw invalid('Sends to a retry topic are never limited.')
  }
  const { rateLimits } = workspace.admin
  await changeMasters(workspace.admin, async (broker) => {
    const known = (await rateLimits.list(broker)).find(
      ({ direction, resource }) => resource === limit.resource && direction === limit.direction,
    )
    await rateLimits.save(broker, {
      ...limit,
      messagesPerSecond: limit.messagesPerSecond ?? known?.messagesPerSecond,
      bytesPerSecond: limit.bytesPerSecond ?? known?.bytesPerSecond,
    })
  })
  return {}
}

async function remove(workspace: Workspace, input: Input): Promise<object> {
  const name = nameIn(input)
  const { rateLimits } = workspace.admin
  await changeMasters(workspace.admin, (broker) => rateLimits.delete(broker, name))
  return {}
}

/**
 * Removes the limits of something that was deleted. Brokers keep them, so that a user who may not
 * change a limit cannot lift it by deleting and creating its topic.
 */
export async function removeLimitsOf(
  admin: AdminClient,
  resource: string,
  directions: readonly RateLimitName['direction'][] = RATE_DIRECTIONS,
): Promise<void> {
  await inParallel(await admin.masters(), async (broker) => {
    try {
      for (const limit of await admin.rateLimits.list(broker)) {
        const { direction } = limit
        if (limit.resource !== resource || !directions.includes(direction)) continue
        await admin.rateLimits.delete(broker, { resource, direction })
      }
    } catch (error) {
      // RocketMQ has no rate limits, and only a Super user changes them.
      if (!(error instanceof ClientError && mayBeUnknownRequest(error.responseCode))) throw error
    }
  })
}

async function mastersOf({ watch }: Workspace) {
  await watch.start()
  if (watch.masters.length === 0) throw notFound('No master is registered.')
  return watch.masters
}

function nameIn(input: Input): RateLimitName {
  const direction = RATE_DIRECTIONS.find((one) => one === input.text('direction'))
  if (direction === undefined) throw invalid('The direction is send or consume.')
  const name = { resource: input.text('resource'), direction }
  if (flawOfRateLimitName(name) === undefined) return name
  throw invalid('A resource is Topic:NAME, Group:NAME or User:NAME, without wildcards.')
}

/** The form gives a rate as text. */
function rateIn(input: Input, name: string): number | undefined {
  const text = input.optionalText(name)
  if (text === undefined) return undefined
  if (Number.isSafeInteger(Number(text)) && Number(text) >= 1) return Number(text)
  throw invalid('A rate is an integer of at least 1.')
}

function keyOf(limit: RateLimitStatus): string {
  return [limit.resource, limit.direction, limit.messagesPerSecond, limit.bytesPerSecond].join(' ')
}

function sumOf(one: RateLimitRow, other: RateLimitRow): RateLimitRow {
  return {
    ...one,
    brokers: [...one.brokers, ...other.brokers],
    lastSecondMessages: one.lastSecondMessages + other.lastSecondMessages,
    lastSecondBytes: one.lastSecondBytes + other.lastSecondBytes,
    delayedCount: one.delayedCount + other.delayedCount,
    rejectedCount: one.rejectedCount + other.rejectedCount,
  }
}
