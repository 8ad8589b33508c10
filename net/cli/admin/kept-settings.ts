/**
 * A request replaces all settings of a topic or group, and `mqadmin` sends its defaults for those
 * that are not named. That can hide messages or end their order, so our commands keep some, and
 * print the others. Attributes change one by one, and are not concerned.
 */

import { isDeepStrictEqual } from 'node:util'
import { describeError } from '../../../engine/base/errors.ts'
import { isRefusal } from '../../client/admin/admin-calls.ts'
import type { AdminClient, BrokerTarget } from '../../client/admin/index.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { AdminContext } from './subcommand.ts'
import { addressOf, changeEach, type Target, targetsOf } from './targets.ts'

/** The settings that stay unless they are named. */
const KEPT = {
  topic: ['readQueueNums', 'writeQueueNums', 'order'],
  group: ['retryQueueNums', 'consumeMessageOrderly'],
}

/** Rejections of a read that a repetition would not change. */
const DENIALS = [
  ResponseCode.NO_PERMISSION,
  ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
  ResponseCode.SYSTEM_ERROR,
]

/** What a command wants for one topic or group. */
export interface SettingsChange<Settings> {
  readonly name: string
  /** With defaults for the settings that are not named. */
  readonly asked: Settings
  readonly named: ReadonlySet<string>
}

export interface SettingsUpdate<Settings, Present> {
  readonly kind: keyof typeof KEPT
  readonly changes: readonly SettingsChange<Settings>[]
  /** The broker's settings by name, for at least those changes. */
  read(broker: BrokerTarget): Promise<ReadonlyMap<string, Present | undefined>>
  save(broker: BrokerTarget, settings: readonly Settings[]): Promise<void>
}

/** The result on one broker. */
export interface UpdatedBroker<Settings, Present> {
  readonly address: string
  readonly before: ReadonlyMap<string, Present | undefined>
  /** In the order of the changes. */
  readonly settings: readonly Settings[]
}

/** The names of the members that have a value. */
export function namedIn(given: object): Set<string> {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined && value !== null)
  return new Set(entries.map(([key]) => key))
}

/** Updates one master after the other, and reports those that fail. */
export async function updateEach<Settings extends object, Present extends object>(
  admin: AdminClient,
  target: Target,
  context: AdminContext,
  update: SettingsUpdate<Settings, Present>,
): Promise<UpdatedBroker<Settings, Present>[]> {
  const targets = await targetsOf(admin, target, context, 'masters')
  const tables = new Map<BrokerTarget, ReadonlyMap<string, Present | undefined>>()
  await changeEach(targets, context, async (broker) => {
    tables.set(broker, (await unlessDenied(context, broker, update.read(broker))) ?? new Map())
  })
  const updated: UpdatedBroker<Settings, Present>[] = []
  const kept = KEPT[update.kind]
  await changeEach([...tables.keys()], context, async (broker) => {
    const before = tables.get(broker)!
    const settings = update.changes.map(({ asked, name, named }) => {
      // A broker that gets it only now takes after the others.
      const present = [before, ...tables.values()].find((table) => table.get(name))?.get(name)
      const stays = ([key]: [string, unknown]): boolean => kept.includes(key) && !named.has(key)
      return { ...asked, ...Object.fromEntries(Object.entries(present ?? {}).filter(stays)) }
    })
    await update.save(broker, settings)
    updated.push({ address: addressOf(broker), before, settings })
    for (const [index, { name, named }] of update.changes.entries()) {
      const resets = resetsOf(before.get(name) ?? {}, settings[index]!, named)
      if (resets.length > 0) context.warn(`${update.kind} ${name}: reset ${resets.join(', ')}`)
    }
  })
  return updated
}

function resetsOf(before: object, after: object, named: ReadonlySet<string>): string[] {
  return Object.entries(before).flatMap(([key, old]) => {
    const value: unknown = Reflect.get(after, key)
    if (named.has(key) || key === 'attributes' || isDeepStrictEqual(old, value)) return []
    return `${key} from ${JSON.stringify(old)} to ${JSON.stringify(value)}`
  })
}

/** A user may be allowed to change what it may not read, and an old broker may not tell. */
async function unlessDenied<Found>(
  { warn }: AdminContext,
  broker: BrokerTarget,
  read: Promise<Found>,
): Promise<Found | undefined> {
  try {
    return await read
  } catch (error) {
    if (!DENIALS.some((code) => isRefusal(error, code))) throw error
    const effect = 'those that are not named get their defaults'
    warn(`cannot read the settings on ${addressOf(broker)}, so ${effect}: ${describeError(error)}`)
    return undefined
  }
}
