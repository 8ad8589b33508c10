/**
 * Connects many producers at the same time, as after a failover. Each sends as soon as it is
 * connected, and keeps one send in flight, so the broker has to accept the others under load.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from '../../../net/cli/bench/target/cluster.ts'
import { TAIL_MS } from '../../../net/cli/load/catch-up.ts'
import { LatencyLog } from '../../../net/cli/load/latency-log.ts'
import { type ConnectionDriver, LoadConnection } from '../../../net/cli/load/load-connection.ts'
import { measurePhase } from '../../../net/cli/load/load-meter.ts'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { LoadKeys, SendPool } from '../../../net/cli/load/send-pool.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import type { Sample } from '../metrics.ts'
import { USUAL_SEND, type WorkOf } from '../row.ts'
import type { BrokerPlace } from '../sides/server.ts'
import { QUEUE_COUNT } from '../streams/stream-protocol.ts'
import type { LoadTimes } from './bench-command.ts'
import { answerAsPeer } from './child-report.ts'

export type StormRequest = WorkOf<'storm'> & LoadTimes & BrokerPlace

async function measure(request: StormRequest): Promise<Sample> {
  await using cluster = await Cluster.connect(request)
  const topics = topicsOf({ mix: 'realistic' })
  const { brokerName, queueCount } = (await cluster.ensureTopics(topics, QUEUE_COUNT))[0]!
  const shape = { mix: realisticMix(USUAL_SEND.bodyBytes), topics, brokerName, queueCount }
  const pool = new SendPool(shape, new LoadKeys(Date.now()))
  if (request.warmupMs > 0) {
    await storm(request, pool, request.warmupMs)
    await sleep(TAIL_MS)
  }
  return await storm(request, pool, request.durationMs)
}

/** Ends when the time is over, and every producer has an acknowledgement. */
async function storm(request: StormRequest, pool: SendPool, durationMs: number): Promise<Sample> {
  const served = new Set<LoadConnection<undefined>>()
  const startMs = performance.now()
  let lastFirstMs = startMs
  const send = (connection: LoadConnection<undefined>): void => {
    const nowMs = performance.now()
    pool.write(connection.output, connection.expect(undefined, nowMs), Date.now(), nowMs)
  }
  const figures = await measurePhase({ latencies: new LatencyLog() }, (meter, done) => {
    const onResponse = (_: undefined, connection: LoadConnection<undefined>): void => {
      const { header, sinceMs, readMs } = connection
      if (header.code === ResponseCode.SUCCESS) {
        if (!served.has(connection)) lastFirstMs = readMs
        served.add(connection)
        meter.record(1, 0, sinceMs, readMs)
      } else meter.refuse(header.code, header.remark, readMs)
      if (served.size === request.connections && readMs >= startMs + durationMs) done.resolve()
      else send(connection)
    }
    const driver: ConnectionDriver<undefined> = {
      readsBodies: false,
      onResponse,
      onFailure: done.reject,
    }
    const connect = async (): Promise<void> => {
      const connection = (await LoadConnection.open([[request.broker, 1]], driver))[0]!
      send(connection)
      connection.flush()
    }
    Promise.all(Array.from({ length: request.connections }, connect)).catch(done.reject)
  })
  for (const connection of served) connection.close()
  return {
    ratePerSecond: (figures.messageCount * 1000) / figures.elapsedMs,
    lastFirstUs: (lastFirstMs - startMs) * 1000,
  }
}

await answerAsPeer(measure)
