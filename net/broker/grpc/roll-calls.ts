/** Asks all name servers every second which brokers are there, once a layout depends on that. */
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import { ClusterInfo } from '../../protocol/cluster-info.ts'
import { INCOMPLETE_GROUPS, IncompleteGroups } from '../../protocol/expected-brokers.ts'
import { Absences, type Roll } from '../../protocol/group-homes.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { DEPARTURES, Departures } from '../../protocol/topic-layout.ts'
import { MASTER_ID } from '../../protocol/topic-route.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { GatewayParts } from './gateway-parts.ts'

const TIMEOUT_MS = 500
const NOBODY: FullRoll = { masters: new Map(), absentMs: new Map(), forgotten: [], missing: [] }

interface FullRoll extends Roll {
  readonly missing: readonly string[]
}

export class RollCalls {
  readonly absences = new Absences()
  /** The expected brokers of this cluster that have no master. */
  missing: readonly string[] = []
  /** All that this broker's name servers have listed or expected. */
  readonly names = new Set<string>()
  readonly #parts: GatewayParts
  readonly #onCall: () => void
  readonly #log: LimitedLogger
  #first: Promise<void> | undefined
  #callCount = 0

  constructor(parts: GatewayParts, onCall: () => void) {
    this.#parts = parts
    this.#onCall = onCall
    this.#log = new LimitedLogger(parts.logger)
  }

  /** Resolves after the first call, also if nobody has responded. */
  begin(): Promise<void> {
    this.#first ??= this.call()
    return this.#first
  }

  everySecond(): void {
    if (this.#first !== undefined && this.#callCount === 0) void this.call()
  }

  async call(): Promise<void> {
    const { config, nameServers } = this.#parts
    const isAlone = nameServers.addresses.length + config.namesrvAddresses.length === 0
    this.#callCount += 1
    const asked = nameServers.addresses.map((address) => this.#ask(address))
    const rolls = isAlone ? [NOBODY] : (await Promise.all(asked)).flat()
    this.#callCount -= 1
    this.absences.note(rolls, performance.now(), config.grpcAbsentBrokerMs)
    const { masters } = this.absences
    this.missing = rolls.flatMap(({ missing }) => missing).filter((name) => !masters.has(name))
    for (const name of [...masters.keys(), ...this.missing]) this.names.add(name)
    this.#onCall()
  }

  /** @returns none after a failure */
  async #ask(address: string): Promise<FullRoll[]> {
    const { client, config } = this.#parts
    const asked = new Map([INCOMPLETE_GROUPS, DEPARTURES].map((name) => [name, 'true']))
    const request = createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, { extFields: asked })
    try {
      const { code, body, extFields, remark } = await client.invoke(address, request, TIMEOUT_MS)
      if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `response code ${code}`)
      const masters = new Map<string, string>()
      for (const [name, { brokerAddrs }] of decodeBody(ClusterInfo, body).brokerAddrTable) {
        if (brokerAddrs.has(MASTER_ID)) masters.set(name, brokerAddrs.get(MASTER_ID)!)
      }
      const incomplete = Buffer.from(extFields.get(INCOMPLETE_GROUPS) ?? '[]')
      const missing = decodeBody(IncompleteGroups, incomplete)
        .filter(({ clusterName = config.clusterName }) => clusterName === config.clusterName)
        .map(({ brokerName }) => brokerName)
      const departures = decodeBody(Departures, Buffer.from(extFields.get(DEPARTURES) ?? '{}'))
      return [{ ...departures, masters, missing }]
    } catch (error) {
      this.#log.warn(address, `no list of brokers from ${address}: ${describeError(error)}`)
      return []
    }
  }
}
