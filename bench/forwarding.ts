/**
 * `npm run bench -- forwarding`: the CPU time of gRPC calls that come straight to their broker,
 * and of the same calls through a broker that lacks their topic.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { KIB } from '../engine/base/units.ts'
import { BrokerControl } from '../net/cli/load/broker-control.ts'
import { ProcessMeter } from '../net/cli/load/broker-process.ts'
import { waitUntilCaughtUp } from '../net/cli/load/catch-up.ts'
import { TopicNames } from '../net/cli/load/topic-names.ts'
import { RemotingClient } from '../net/remoting/remoting-client.ts'
import { packageRoot } from '../scripts/package-root.ts'
import { AgenaProgram } from './agena-program.ts'
import {
  forwardingTable,
  type Results,
  type Round,
  type RowResult,
  saveResults,
} from './forwarding/results.ts'
import { originNow } from './run-origin.ts'
import { numberOf } from './versus/command-line.ts'
import {
  createGroup,
  type GrpcCalls,
  QUEUE_COUNT,
  receiveCalls,
  sendCalls,
} from './versus/grpc/grpc-calls.ts'
import { GrpcConnection } from './versus/grpc/grpc-connection.ts'
import { rowsNamed } from './versus/rows.ts'
import { setWords, startAgena } from './versus/sides/agena.ts'
import { brokerName, brokerSettings } from './versus/sides/side.ts'

interface Load {
  readonly connectionCount: number
  /** Sends or receives in flight on each connection. */
  readonly laneCount: number
  readonly messageCount: number
}

interface Row extends Load, Pick<RowResult, 'title' | 'ratioMax'> {
  readonly id: string
  readonly bodyBytes: number
  /** The messages of a receive, each with an ack of its own. Without it, the row sends. */
  readonly batch?: number
}

const WARM_UP_ROUNDS = 2
const SENDS = { connectionCount: 4, laneCount: 16, messageCount: 20_000, ratioMax: 2.5 }
const RECEIVES = { ...SENDS, connectionCount: 2, laneCount: 1, batch: 32 }
const ALONE = { connectionCount: 1, laneCount: 1, messageCount: 2000 }
const ROWS: readonly Row[] = [
  { id: 'send-128', title: 'send 128 B', bodyBytes: 128, ...SENDS },
  { id: 'send-1k', title: 'send 1 KiB', bodyBytes: KIB, ...SENDS },
  { id: 'receive-128', title: 'receive and ack 128 B', bodyBytes: 128, ...RECEIVES },
  { id: 'receive-1k', title: 'receive and ack 1 KiB', bodyBytes: KIB, ...RECEIVES },
  { id: 'alone', title: 'send 128 B, one in flight', bodyBytes: 128, ...ALONE },
]

/** @returns the CPU time per message of the first and the second broker */
async function run(endpoint: string, calls: GrpcCalls, load: Load): Promise<[number, number]> {
  const open = () => GrpcConnection.open(endpoint, false, calls.settings)
  const connections = await Promise.all(Array.from({ length: load.connectionCount }, open))
  const meters = [new ProcessMeter([first.pid]), new ProcessMeter([second.brokerPid])] as const
  let count = 0
  const lanes = connections.flatMap((connection) =>
    Array.from({ length: load.laneCount }, async () => {
      while (count < load.messageCount) {
        const doneCount = await calls.next(connection)
        count += doneCount
      }
    }),
  )
  await Promise.all(lanes)
  await waitUntilCaughtUp([{ control }])
  for (const connection of connections) connection.close()
  return [meters[0].usedUs() / count, meters[1].usedUs() / count]
}

async function measure(row: Row): Promise<RowResult> {
  const { batch, ratioMax, title } = row
  const topics = new TopicNames(row.id)
  await control.createTopic(row.id, QUEUE_COUNT)
  const sends = sendCalls(topics, row.bodyBytes)
  const calls = async () =>
    batch === undefined
      ? sends
      : receiveCalls(topics, { group: await createGroup(second.broker), brokerName, batch })
  // Each new group reads these again, and no receive must wait at their end.
  const fill = { ...SENDS, messageCount: 2 * row.messageCount }
  if (batch !== undefined) await run(second.grpcEndpoint!, sends, fill)
  const rounds: Round[] = []
  while (rounds.length < WARM_UP_ROUNDS + roundCount) {
    const [, directUs] = await run(second.grpcEndpoint!, await calls(), row)
    const [firstUs, secondUs] = await run(first.fact('broker'), await calls(), row)
    rounds.push({ directUs, firstUs, secondUs })
  }
  return { ...originNow(scratch), title, ratioMax, rounds: rounds.slice(WARM_UP_ROUNDS) }
}

const text = { type: 'string' } as const
const flags = parseArgs({ options: { rows: text, rounds: text, keep: { type: 'boolean' } } }).values
const roundCount = numberOf('rounds', flags.rounds, 5)
const chosen = flags.rows === undefined ? ROWS : rowsNamed(ROWS, flags.rows.split(','))
const scratch = mkdtempSync(join(tmpdir(), 'agena-bench-forwarding-'))
process.on('exit', () => rmSync(scratch, { recursive: true, maxRetries: 3 }))
const options = { scratch, dataDirectory: join(scratch, 'second'), flush: 'async' } as const
const second = await startAgena({ ...options, hasGrpc: true })
const settings = { ...brokerSettings(options), brokerName: 'first', autoCreateTopicEnable: false }
const place = ['-n', second.nameServer, '--data', join(scratch, 'first'), '--broker-port', '0']
const first = await AgenaProgram.start(['broker', ...place, ...setWords(settings)], scratch)
const client = new RemotingClient()
const control = new BrokerControl(client, second.broker)
const rows: Results = {}
try {
  for (const row of chosen) rows[row.id] = await measure(row)
} finally {
  await Promise.all([client.close(), first.kill(), second.kill()])
}
console.log(forwardingTable(rows))
if (flags.keep === true) {
  saveResults(rows)
  execFileSync(process.execPath, [join(packageRoot, 'dist/bench/manual-tables.js')])
}
