/** Far more than the names of one broker. Clients choose these texts. */
const COUNT_MAX = 256
const LENGTH_MAX = 300

/**
 * Tells whether the endpoint in a client's configuration leads to this broker. A client requests
 * routes at its endpoint, but assignments from any broker of the route.
 */
export class OwnEndpoints {
  /** The most recent is the last. */
  readonly #known = new Set<string>()
  #isListedByOthers = false

  /** Another broker has asked for the port, and may lead its clients here. */
  noteListing(): void {
    this.#isListedByOthers = true
  }

  noteRouteQuery(endpoint: string): void {
    if (endpoint.length > LENGTH_MAX) return
    this.#known.delete(endpoint)
    this.#known.add(endpoint)
    if (this.#known.size > COUNT_MAX) this.#known.delete(this.#known.values().next().value!)
  }

  /** After a restart, assignments are requested before routes. */
  leadsHere(endpoint: string): boolean {
    return !this.#isListedByOthers || this.#known.has(endpoint)
  }
}
