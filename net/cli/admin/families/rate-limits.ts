import type { RateLimitStatus } from '../../../client/admin/index.ts'
import { flawOfRateLimitName, RATE_DIRECTIONS } from '../../../protocol/rate-limit.ts'
import { format } from '../java-format.ts'
import { optional, required, subcommand, type ValueKind } from '../subcommand.ts'
import { addressOf, changeEach, TARGET_NAMES, TARGET_OPTIONS, targetsOf } from '../targets.ts'
import { UsageError } from '../usage-error.ts'
import { integer, oneOf } from '../value-kinds.ts'

const ROW = '%-22s  %-28s  %-10s  %-22s  %-24s  %-10s  %s'
const HEAD = format(
  ROW,
  '#Broker',
  '#Resource',
  '#Direction',
  '#Messages/s (limit)',
  '#Bytes/s (limit)',
  '#Delayed',
  '#Rejected',
)
const RESOURCE: ValueKind<string> = {
  placeholder: 'resource',
  read: (resource) => {
    if (flawOfRateLimitName({ resource, direction: 'send' }) === undefined) return resource
    throw new UsageError('must be Topic:NAME, Group:NAME or User:NAME, without wildcards')
  },
}
const NAME_OPTIONS = {
  ...TARGET_OPTIONS,
  resource: required('r', 'resource', 'Topic:NAME, Group:NAME or User:NAME', RESOURCE),
  direction: required('d', 'direction', 'the traffic that is limited', oneOf(...RATE_DIRECTIONS)),
} as const

export const rateLimitCommands = [
  subcommand({
    name: 'updateRateLimit',
    about: 'Creates or replaces a rate limit. Only Agena has this command.',
    options: {
      ...NAME_OPTIONS,
      messagesPerSecond: optional('m', 'messages', 'per second; default unlimited', integer(1)),
      bytesPerSecond: optional('s', 'bytes', 'per second; default unlimited', integer(1)),
    },
    oneOf: TARGET_NAMES,
    someOf: [['messagesPerSecond', 'bytesPerSecond']],
    ask: async (admin, { broker, cluster, ...limit }, context) => {
      const masters = await targetsOf(admin, { broker, cluster }, context, 'masters')
      return changeEach(masters, context, (master) => admin.rateLimits.save(master, limit))
    },
    text: (brokers) => brokers.map((broker) => `update rate limit to ${broker} success.`),
  }),
  subcommand({
    name: 'deleteRateLimit',
    about: 'Deletes a rate limit. Only Agena has this command.',
    options: NAME_OPTIONS,
    oneOf: TARGET_NAMES,
    ask: async (admin, { broker, cluster, ...name }, context) => {
      const masters = await targetsOf(admin, { broker, cluster }, context, 'masters')
      return changeEach(masters, context, (master) => admin.rateLimits.delete(master, name))
    },
    text: (brokers) => brokers.map((broker) => `delete rate limit to ${broker} success.`),
  }),
  subcommand({
    name: 'listRateLimit',
    about: 'Lists rate limits, with the traffic of the last second. Only Agena has this command.',
    options: TARGET_OPTIONS,
    ask: async (admin, target, context) => {
      const rows: BrokerLimit[] = []
      for (const master of await targetsOf(admin, target, context, 'masters')) {
        try {
          const limits = await admin.rateLimits.list(master)
          rows.push(...limits.map((limit) => ({ broker: addressOf(master), ...limit })))
        } catch (error) {
          context.report(error)
        }
      }
      return rows
    },
    text: (rows) => [HEAD, ...rows.map(rowOf)],
  }),
]

interface BrokerLimit extends RateLimitStatus {
  readonly broker: string
}

function rowOf(limit: BrokerLimit): string {
  const messages = `${limit.lastSecondMessages} (${limit.messagesPerSecond ?? 'none'})`
  const bytes = `${limit.lastSecondBytes} (${limit.bytesPerSecond ?? 'none'})`
  const { broker, resource, direction, delayedCount, rejectedCount } = limit
  return format(ROW, broker, resource, direction, messages, bytes, delayedCount, rejectedCount)
}
