/**
 * Resolves a configured list of name servers or controllers to the individual servers:
 *
 *     10.0.0.1:9876               itself
 *     ns:9876, one address        itself; every new connection resolves the name
 *     ns:9876, several addresses  ns/10.0.0.1:9876, ns/10.0.0.2:9876 …
 *     http://host/rocketmq/nsaddr the entries that this address server lists, resolved likewise
 *
 * An entry whose lookup fails keeps its last addresses. The list has no timer: using it refreshes
 * it.
 */
import { isIP } from 'node:net'
import { describeError } from '../../engine/base/errors.ts'
import { performance } from '../../engine/base/real-timers.ts'
import { within } from '../../engine/base/within.ts'
import { formatAddress, parseAddress } from './address.ts'
import { fetchNameServers, isAddressServer } from './address-server.ts'
import { addressesOfHost } from './host-lookup.ts'

/** Java: fetchNamesrvAddrInterval. */
const REFRESH_MS = 10_000
/** Shortest time between two lookups of an entry, however many requests fail. */
const SPACING_MS = 1_000
/** Longest wait for a lookup while there are addresses to try. */
const WAIT_MS = 1_000
const FETCH_TIMEOUT_MS = 3_000

export class ServerList {
  readonly #configured: () => readonly string[]
  readonly #warn: (message: string) => void
  readonly #entries = new Map<string, Entry>()

  /**
   * @param configured returns the current entries
   * @param warn is called when an address server begins to fail. @default see {@link failures}
   */
  constructor(
    configured: () => readonly string[],
    warn: (message: string) => void = () => undefined,
  ) {
    this.#configured = configured
    this.#warn = warn
  }

  /** The servers by the last lookups. */
  get addresses(): readonly string[] {
    return [...this.sources.keys()]
  }

  /** The configured entry of each server. */
  get sources(): ReadonlyMap<string, string> {
    const pairs = this.#current().flatMap(({ addresses, text }) => {
      return addresses.map((address) => [address, text] as const)
    })
    return new Map(pairs)
  }

  /** The failures of address servers that have never listed a server. */
  get failures(): readonly string[] {
    return this.#current().flatMap(({ addresses, failure }) =>
      addresses.length > 0 ? [] : failure,
    )
  }

  /** The servers. Waits only for the first lookup of an entry; later ones run in the background. */
  async resolve(): Promise<readonly string[]> {
    const first = this.#current().flatMap((entry) => {
      const { isNew } = entry
      const lookup = entry.refresh(REFRESH_MS)
      return isNew ? (lookup ?? []) : []
    })
    return this.#after(first)
  }

  /** Looks the servers up again, after one of them has failed. */
  refresh(): Promise<readonly string[]> {
    return this.#after(this.#current().flatMap((entry) => entry.refresh(SPACING_MS) ?? []))
  }

  async #after(lookups: readonly Promise<void>[]): Promise<readonly string[]> {
    if (lookups.length > 0) {
      const waitMs = this.addresses.length > 0 ? WAIT_MS : FETCH_TIMEOUT_MS + WAIT_MS
      await within(waitMs, Promise.all(lookups))
    }
    return this.addresses
  }

  #current(): readonly Entry[] {
    const texts = this.#configured()
    for (const text of this.#entries.keys()) if (!texts.includes(text)) this.#entries.delete(text)
    return texts.map((text) =>
      this.#entries.getOrInsertComputed(text, () => new Entry(text, this.#warn)),
    )
  }
}

/** One configured entry and its servers. */
class Entry {
  readonly text: string
  addresses: readonly string[]
  failure: string
  readonly #warn: (message: string) => void
  readonly #isFixed: boolean
  readonly #isAddressServer: boolean
  #lookup: Promise<void> | undefined
  #startedMs = Number.NEGATIVE_INFINITY
  #lookupCount = 0

  constructor(text: string, warn: (message: string) => void) {
    this.text = text
    this.#warn = warn
    this.#isAddressServer = isAddressServer(text)
    this.#isFixed = !this.#isAddressServer && isIP(parseAddress(text).host) !== 0
    this.addresses = this.#isAddressServer ? [] : [text]
    this.failure = `address server ${text} has not responded yet`
  }

  /** Whether the first lookup is still worth waiting for. */
  get isNew(): boolean {
    const isRecent = performance.now() - this.#startedMs < WAIT_MS
    return this.#lookupCount === 0 || (this.#lookupCount === 1 && isRecent)
  }

  /** Starts a lookup if the last one is older than `ageMs`. Returns the one in progress. */
  refresh(ageMs: number): Promise<void> | undefined {
    if (this.#isFixed || this.#lookup !== undefined) return this.#lookup
    if (performance.now() - this.#startedMs < ageMs) return undefined
    this.#startedMs = performance.now()
    this.#lookupCount += 1
    this.#lookup = this.#lookUp().finally(() => {
      this.#lookup = undefined
    })
    return this.#lookup
  }

  async #lookUp(): Promise<void> {
    try {
      const { text } = this
      const listed = this.#isAddressServer ? await fetchNameServers(text, FETCH_TIMEOUT_MS) : [text]
      if (this.addresses.length === 0) this.addresses = listed
      this.addresses = (await Promise.all(listed.map((one) => this.#expand(one)))).flat()
      this.failure = ''
    } catch (error) {
      const failure = `address server ${this.text} failed: ${describeError(error)}`
      if (failure !== this.failure) this.#warn(failure)
      this.failure = failure
    }
  }

  async #expand(address: string): Promise<readonly string[]> {
    const { host, port } = parseAddress(address)
    const known = this.addresses.filter(
      (one) => one.startsWith(`${host}/`) && one.endsWith(`:${port}`),
    )
    try {
      const ips = await addressesOfHost(host)
      // A name that once had several addresses stays expanded, so that the last keeps its identity.
      if (ips.length < 2 && known.length === 0) return [address]
      return ips.map((ip) => `${host}/${formatAddress(ip, port)}`)
    } catch {
      // Connecting to the name reports the same failure.
      return known.length > 0 ? known : [address]
    }
  }
}
