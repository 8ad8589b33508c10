/**
 * The addresses of the host names in routes. Clients choose such names, and Node.js runs only two
 * lookups at a time. So these take turns, and a name that was looked up before never waits.
 */
import { isIP } from 'node:net'
import { performance } from '../../../engine/base/real-timers.ts'
import { Recent } from '../../../engine/base/recent.ts'
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { within } from '../../../engine/base/within.ts'
import { addressesOfHost } from '../../remoting/host-lookup.ts'

/** For the first lookup of a name, from its request on. Clients wait 3 s for their route. */
const WAIT_MS = 300
const VALID_MS = 30_000
const NAME_COUNT_MAX = 1024
const LOOKUP_COUNT_MAX = 64

/** All times are by `performance.now()`. */
interface Name {
  addresses: readonly string[]
  readonly waitUntilMs: number
  validUntilMs: number
  lookup?: Promise<void> | undefined
}

export class HostNames {
  readonly #names = new Recent<string, Name>(NAME_COUNT_MAX)
  readonly #turns = new SerialTasks()
  #lookupCount = 0

  /** None for a name that has not been resolved so far. */
  async addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host]
    const nowMs = performance.now()
    const name: Name = this.#names.get(host) ?? {
      addresses: [],
      waitUntilMs: nowMs + WAIT_MS,
      validUntilMs: 0,
    }
    this.#names.set(host, name)
    if (nowMs >= name.validUntilMs && this.#lookupCount < LOOKUP_COUNT_MAX) {
      name.lookup ??= this.#lookUp(host, name)
    }
    if (name.lookup !== undefined && nowMs < name.waitUntilMs) {
      await within(name.waitUntilMs - nowMs, name.lookup)
    }
    return name.addresses
  }

  /** After a failure the last addresses stay: the name of a container disappears with it. */
  async #lookUp(host: string, name: Name): Promise<void> {
    this.#lookupCount += 1
    const [found] = await Promise.allSettled([this.#turns.run(() => addressesOfHost(host))])
    this.#lookupCount -= 1
    if (found.status === 'fulfilled') name.addresses = found.value
    name.validUntilMs = performance.now() + VALID_MS
    name.lookup = undefined
  }
}
