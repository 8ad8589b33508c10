/**
 * What consumers tell about their listeners (GET_CONSUMER_RUNNING_INFO, 307): each is asked once a
 * minute, a part of them in each second.
 */

import { SECOND_MS } from '../../../engine/base/units.ts'
import { CONSUMERS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { checkJsonSize } from '../../protocol/body-limits.ts'
import { ConsumeStatus } from '../../protocol/consumer-running-info.ts'
import { decodeBody, object, textMap } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { callConsumer, findConsumer } from '../client-calls/call-consumer.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'

export interface ConsumerReportsParts {
  readonly clients: ClientRegistry
}

/** The part of the answer that matters here; old clients leave out others. */
const Report = object({ statusTable: textMap(ConsumeStatus) })

type Statuses = ReadonlyMap<string, ConsumeStatus>

const ROUND_MS = 60_000
const SECONDS_PER_ROUND = 60
/** Few consumers are all asked at once. */
const CALLS_PER_SECOND_MIN = 10

/** Figures of one group and topic. */
class Sum {
  doneRate = 0
  failedRate = 0
  handleMs = 0
  pullRate = 0
  pullMs = 0

  add({ consumeOKTPS, consumeFailedTPS, consumeRT, pullTPS, pullRT }: ConsumeStatus): void {
    this.doneRate += consumeOKTPS
    this.failedRate += consumeFailedTPS
    this.handleMs += consumeRT * consumeOKTPS
    this.pullRate += pullTPS
    this.pullMs += pullRT * pullTPS
  }
}

export class ConsumerReports {
  readonly #parts: ConsumerReportsParts
  /** By group, then by client id. */
  #reports = new Map<string, Map<string, Statuses>>()
  #roundMs = Number.NEGATIVE_INFINITY
  /** Consumers to ask in this round. */
  #waiting: (readonly [group: string, clientId: string])[] = []
  #callsPerSecond = 0

  constructor(parts: ConsumerReportsParts) {
    this.#parts = parts
  }

  /** Asks the next consumers. Call it once a second. */
  ask(nowMs: number): void {
    if (this.#waiting.length === 0 && nowMs - this.#roundMs >= ROUND_MS) this.#startRound(nowMs)
    for (const [group, clientId] of this.#waiting.splice(0, this.#callsPerSecond)) {
      void this.#askOne(group, clientId)
    }
  }

  write(writer: SnapshotWriter): void {
    for (const [group, members] of this.#reports) {
      const clientIds = this.#parts.clients.consumerGroup(group)?.clientIds ?? []
      const reports = clientIds.flatMap((clientId) => members.get(clientId) ?? [])
      for (const [topic, sum] of sumsOf(reports)) {
        // A report may name any topics.
        if (this.#parts.clients.subscriptionOf(group, topic) === undefined) continue
        if (!writer.row(CONSUMERS)) return
        const { doneRate, failedRate, handleMs, pullRate, pullMs } = sum
        writer.label(group)
        writer.label(topic)
        writer.value(doneRate)
        writer.value(failedRate)
        // Without any, the quotient is NaN, and there is no series.
        writer.value(handleMs / doneRate / SECOND_MS)
        writer.value(pullMs / pullRate / SECOND_MS)
      }
    }
  }

  /** Forgets consumers that have left. */
  #startRound(nowMs: number): void {
    const reports = new Map<string, Map<string, Statuses>>()
    for (const { name, clientIds } of this.#parts.clients.consumerGroups) {
      const before = this.#reports.get(name)
      const members = new Map<string, Statuses>()
      for (const clientId of clientIds) {
        this.#waiting.push([name, clientId])
        const report = before?.get(clientId)
        if (report !== undefined) members.set(clientId, report)
      }
      reports.set(name, members)
    }
    this.#reports = reports
    // The first consumers are asked as soon as they come.
    if (reports.size > 0) this.#roundMs = nowMs
    const share = Math.ceil(this.#waiting.length / SECONDS_PER_ROUND)
    this.#callsPerSecond = Math.max(CALLS_PER_SECOND_MIN, share)
  }

  async #askOne(group: string, clientId: string): Promise<void> {
    const { clients } = this.#parts
    const extFields = new Map([
      ['consumerGroup', group],
      ['clientId', clientId],
      ['jstackEnable', 'false'],
    ])
    const request = createRequest(RequestCode.GET_CONSUMER_RUNNING_INFO, { extFields })
    try {
      const member = findConsumer(clients, group, clientId)
      const { code, remark, body } = await callConsumer(member, request, group)
      if (code !== ResponseCode.SUCCESS) throw new Error(remark)
      checkJsonSize(body)
      const { statusTable } = decodeBody(Report, body)
      this.#reports.get(group)?.set(clientId, statusTable)
    } catch {
      // Clients in some languages do not know the request, and others are just leaving. They are
      // without figures.
      this.#reports.get(group)?.delete(clientId)
    }
  }
}

function sumsOf(members: Iterable<Statuses>): ReadonlyMap<string, Sum> {
  const sums = new Map<string, Sum>()
  for (const statuses of members) {
    for (const [topic, status] of statuses) {
      const sum = sums.get(topic) ?? new Sum()
      sum.add(status)
      sums.set(topic, sum)
    }
  }
  return sums
}
