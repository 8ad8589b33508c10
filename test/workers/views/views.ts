/** The ways to read a store other than through the store itself. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { crc32 } from 'node:zlib'
import { messagesIn, type StoredMessage } from '../../../engine/format/stored-message.ts'
import { messagesOf } from '../../../net/cli/transfer/export-topic.ts'
import { exportedLine } from '../../../net/cli/transfer/exported-message.ts'
import { importMessages } from '../../../net/cli/transfer/import-messages.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { type LogStoreOptions, openStore } from '../../../workers/index.ts'
import { pullFields, type RunningStandalone } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'
import { type Contents, contentsOf, type Message, rowOf } from './contents.ts'

export class ForeignReader implements Disposable {
  readonly #child = fork(new URL('./reader-peer.js', import.meta.url), {
    serialization: 'advanced',
  })

  async contentsOf(root: string): Promise<Contents> {
    this.#child.send(root)
    const [{ contents, error, code }] = await once(this.#child, 'message')
    if (error !== undefined) throw Object.assign(error, { code })
    return contents
  }

  [Symbol.dispose](): void {
    this.#child.kill()
  }
}

export async function contentsAt(root: string, options: LogStoreOptions): Promise<Contents> {
  await using store = await openStore(root, options)
  return await contentsOf(store)
}

/** Nothing for a topic that the store does not have. */
export async function exported(directory: string, topic: string): Promise<StoredMessage[]> {
  const whole = { queueId: undefined, from: undefined, to: undefined }
  try {
    return await Array.fromAsync(messagesOf({ directory, topic, ...whole }))
  } catch (error) {
    if ((error as { code?: string }).code === 'TRANSFER_TOPIC_UNKNOWN') return []
    throw error
  }
}

/** The messages of a new store, after an import of these. */
export async function imported(
  messages: readonly StoredMessage[],
  root: string,
  options: LogStoreOptions,
): Promise<Message[]> {
  await (await openStore(root, options)).close()
  const lines = await Promise.all(messages.map((message) => exportedLine(message)))
  await importMessages(Readable.from([Buffer.from(lines.join('\n'))]), root, undefined)
  await using store = await openStore(root, options)
  return await Array.fromAsync(store.scan())
}

/** The bodies in each queue and stream. An import gives them new offsets. */
export function orderOf(messages: readonly Message[]): Record<string, number[]> {
  const order: Record<string, number[]> = {}
  for (const { topic, queueId, stream, body } of messages) {
    for (const name of stream ? [queueId, stream] : [queueId]) {
      ;(order[`${topic} ${name}`] ??= []).push(crc32(body))
    }
  }
  return order
}

/** A queue as a consumer gets it. It starts again when retention overtakes it. */
export async function pulled(broker: RunningStandalone, topic: string, queueId: number) {
  let found = { minOffset: 0, maxOffset: 0, rows: [] as string[] }
  await until(async () => {
    const queueOffset = found.minOffset + found.rows.length
    const fields = pullFields(topic, { queueId, queueOffset })
    const { body, extFields } = await broker.ask(RequestCode.PULL_MESSAGE, fields)
    const minOffset = Number(extFields.get('minOffset'))
    if (minOffset > queueOffset) found = { ...found, minOffset, rows: [] }
    found.maxOffset = Number(extFields.get('maxOffset'))
    found.rows.push(...[...messagesIn(body)].map(rowOf))
    return found.minOffset + found.rows.length >= found.maxOffset
  })
  return found
}
