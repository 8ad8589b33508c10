/** The work of `agena dlq skip`: makes a dead letter of the message that blocks a queue. */

import { CommanderError } from 'commander'
import { lightNameOf } from '../../engine/format/light-names.ts'
import { isRefusal } from '../client/admin/admin-calls.ts'
import { AdminClient, type BrokerAddress, ClientError } from '../client/admin/index.ts'
import { skipMessage } from '../client/admin/skip-message.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { MASTER_ID } from '../protocol/topic-route.ts'
import { clusterOptions } from './cluster-options.ts'
import { printRow } from './print-message.ts'
import { printNote } from './terminal.ts'

/** Options of `agena dlq skip`. */
export interface SkipArguments {
  readonly namesrv: string
  readonly topic: string
  readonly queue?: number
  readonly liteTopic?: string
  readonly broker?: string
  readonly offset?: number
  readonly dryRun?: boolean
}

/** Skips the next message of a group in a queue, and prints its place and id. */
export async function skipToDeadLetters(group: string, options: SkipArguments): Promise<void> {
  const { dryRun: isDryRun = false, liteTopic, offset, queue } = options
  if ((queue === undefined) === (liteTopic === undefined)) throw sayWhich('--queue or --lite-topic')
  const topic = liteTopic === undefined ? options.topic : lightNameOf(options.topic, liteTopic)
  const header = { group, topic, queueId: queue ?? 0, offset }
  await using admin = new AdminClient(clusterOptions(options.namesrv))
  const results = await Promise.allSettled(
    (await mastersOf(admin, options)).map(async (broker) => {
      return { broker, next: await skipMessage(admin, broker, { ...header, isDryRun: true }) }
    }),
  )
  const failures = results.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []))
  // A broker that has not answered, or cannot skip the message, may have the one that is meant.
  const doubt: unknown = failures.find((error) => !isNotThere(error))
  const found = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
  if (doubt !== undefined || found.length === 0) throw doubt ?? failures[0]
  if (found.length > 1) {
    const places = found.map(({ broker, next }) => `${broker.brokerName} (offset ${next.offset})`)
    throw sayWhich(`--broker ${places.join(' or ')}`)
  }
  const { broker, next } = found[0]!
  if (!isDryRun) await skipMessage(admin, broker, { ...header, offset: next.offset })
  await printRow([broker.brokerName, liteTopic ?? header.queueId, next.offset, next.msgId])
  const verb = isDryRun ? 'would become' : 'is now'
  printNote(`this message ${verb} a dead letter of ${group}`)
}

/** @throws {ClientError} `CLIENT_BROKER_NOT_FOUND` when a broker in question has none */
async function mastersOf(
  admin: AdminClient,
  { broker, topic }: SkipArguments,
): Promise<BrokerAddress[]> {
  const { brokerDatas } = await admin.topics.route(topic)
  const names = broker === undefined ? brokerDatas.map(({ brokerName }) => brokerName) : [broker]
  return names.map((brokerName) => {
    const address = brokerDatas
      .find((one) => one.brokerName === brokerName)
      ?.brokerAddrs.get(MASTER_ID)
    if (address !== undefined) return { brokerName, brokerId: MASTER_ID, address }
    const all = brokerDatas.map((one) => one.brokerName).join(', ')
    const message = `${topic} has no master named ${brokerName}; its brokers are ${all}`
    throw new ClientError('CLIENT_BROKER_NOT_FOUND', message)
  })
}

function isNotThere(error: unknown): boolean {
  return [ResponseCode.NO_MESSAGE, ResponseCode.TOPIC_NOT_EXIST].some((code) =>
    isRefusal(error, code),
  )
}

export function sayWhich(choices: string): CommanderError {
  printNote(`error: say which: ${choices}`)
  return new CommanderError(1, 'agena.dlq.which', `say which: ${choices}`)
}
