/** A consumer's lite subscriptions at one broker. Its requests keep their order. */
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import type { LITE_ACTIONS, OffsetOption } from '../../protocol/lite-topic.ts'
import { isServerAway } from '../instance/remote-failure.ts'
import { ClientError } from '../message/client-error.ts'

export interface Change {
  readonly action: (typeof LITE_ACTIONS)[number]
  readonly names: readonly string[]
  readonly start?: OffsetOption | undefined
  /** Of an add. All brokers get the same one, also those that get the add later. */
  readonly version?: (() => Promise<number | undefined>) | undefined
}

/** Whether a broker is away or hangs, and may thus have missed a request. */
export function isSilence(error: unknown): boolean {
  return isServerAway(error) || (error instanceof ClientError && error.code === 'CLIENT_TIMEOUT')
}

export class SubscribedBroker {
  readonly name: string
  /** Whether it has the consumer's set. */
  isCurrent = false
  /** Whether it has kept a change waiting, and has not responded since. */
  isSlow = false
  readonly #send: (change: Change) => Promise<void>
  readonly #names: ReadonlySet<string>
  readonly #requests = new SerialTasks()
  /** The failure of the last request, if that got no response. */
  #silence: unknown
  /** The adds that it has missed. The whole set would evict nobody. */
  readonly #missed = new Map<string, Change['version']>()
  /** The adds to which it has not responded yet. */
  readonly #adds = new Set<Change>()
  #syncing: Promise<void> | undefined

  /** @param names the consumer's set */
  constructor(name: string, names: ReadonlySet<string>, send: (change: Change) => Promise<void>) {
    this.name = name
    this.#names = names
    this.#send = send
  }

  get isSilent(): boolean {
    return this.#silence !== undefined
  }

  /** Whether its notices about a name may concern an earlier subscription. */
  isAdding(name: string): boolean {
    return this.#missed.has(name) || this.#adds.values().some(({ names }) => names.includes(name))
  }

  /**
   * @param insists whether a silent broker is tried too. Otherwise only {@link sync} tries it
   * @throws {ClientError} as any request
   */
  tell(change: Change, insists: boolean): Promise<void> {
    if (change.action === 'PARTIAL_ADD') this.#adds.add(change)
    return this.#requests.run(async () => {
      try {
        if (this.isSilent && !insists) throw this.#silence
        await this.#request(change)
      } catch (error) {
        if (isSilence(error)) this.miss(change)
        throw error
      } finally {
        this.#adds.delete(change)
      }
    })
  }

  /** Sends the set as it is now: later changes follow. @throws {ClientError} as any request */
  sync(): Promise<void> {
    if (this.#syncing !== undefined) return this.#syncing
    const names = [...this.#names]
    const sync = async () => {
      await this.#repeatMissed()
      await this.#request({ action: 'COMPLETE_ADD', names })
      this.isCurrent = true
    }
    this.#syncing = this.#requests.run(() => sync().finally(() => (this.#syncing = undefined)))
    return this.#syncing
  }

  /** Notes a change that it does not get. */
  miss({ action, names, version }: Change): void {
    if (action !== 'PARTIAL_ADD') return
    for (const name of names) this.#missed.set(name, version)
    // The broker may never return.
    if (this.#missed.size > 2 * this.#names.size) {
      for (const name of this.#missed.keys()) if (!this.#names.has(name)) this.#missed.delete(name)
    }
  }

  async #repeatMissed(): Promise<void> {
    const byVersion = Map.groupBy(this.#missed.keys(), (name) => this.#missed.get(name))
    for (const [version, missed] of byVersion) {
      const names = missed.filter((name) => this.#names.has(name))
      try {
        if (names.length > 0) await this.#request({ action: 'PARTIAL_ADD', names, version })
      } finally {
        const ended = missed.filter((name) => this.#missed.get(name) === version)
        if (names.length === 0 || !this.isSilent)
          for (const name of ended) this.#missed.delete(name)
      }
    }
  }

  async #request(change: Change): Promise<void> {
    try {
      await this.#send(change)
      this.#silence = undefined
      this.isSlow = false
    } catch (error) {
      this.#silence = isSilence(error) ? error : undefined
      this.isCurrent = false
      throw error
    }
  }
}
