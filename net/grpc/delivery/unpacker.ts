import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { decodeMessage } from '../../../engine/format/stored-message.ts'
import { TaskThread } from '../../../workers/threads/task-thread.ts'
import type { Delivery } from '../operations.ts'
import type { Call } from '../transport/call.ts'
import type { Content } from './content.ts'
import type { Unpacked } from './unpack-task.ts'

const SCRIPT = new URL('./unpack-task.js', import.meta.url)
const IDLE_MS = 60_000

/**
 * Prepares compressed and large bodies in a thread, which starts for the first of them. It works on
 * one response at a time, so waiting receives hold only their stored records.
 */
export class Unpacker {
  readonly #log: LimitedLogger
  readonly #thread = new TaskThread<Uint8Array[], Unpacked[]>(SCRIPT, IDLE_MS)
  readonly #responses = new SerialTasks()

  constructor(log: LimitedLogger) {
    this.#log = log
  }

  /**
   * @returns the content of each delivery; none if the call ends before its turn
   * @throws when the thread fails
   */
  async unpack(deliveries: readonly Delivery[], call: Pick<Call, 'isOpen'>): Promise<Content[]> {
    // Not the result of the task: the queue would keep that until the next one.
    let contents: Content[] = []
    await this.#responses.run(async () => {
      if (call.isOpen) contents = await this.#unpack(deliveries)
    })
    return contents
  }

  async close(): Promise<void> {
    await this.#responses.settled()
    await this.#thread.close()
  }

  async #unpack(deliveries: readonly Delivery[]): Promise<Content[]> {
    const records = deliveries.map(({ record }) => record)
    const results = await this.#thread.run(records)
    return results.map(({ body, checksum, failure }, at) => {
      if (failure !== undefined) {
        const { messageId } = decodeMessage(records[at]!)
        this.#log.warn('unreadable', `message ${messageId} cannot be decompressed: ${failure}`)
      }
      return { body: body && Buffer.from(body), checksum }
    })
  }
}
