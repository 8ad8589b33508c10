import { KIB } from '../../engine/base/units.ts'
import { type ClientWork, type Row, sizeName, sizeText } from './row.ts'

const MESSAGE_COUNT = 1_000_000
const USUAL_IDS = ['client-send-128-256', 'client-consume-128-1']

/** Rows that compare our client with the Java client. */
export const clientRows: readonly Row[] = [
  ...[128, KIB].flatMap((bodyBytes) =>
    [256, KIB].map((inFlight) => clientRow({ kind: 'send', bodyBytes, inFlight })),
  ),
  ...[1, 32].map((batchMax) =>
    clientRow({ kind: 'consume', bodyBytes: 128, batchMax, messageCount: MESSAGE_COUNT }),
  ),
]

function clientRow(client: ClientWork): Row {
  const { kind, bodyBytes } = client
  const isSend = kind === 'send'
  const id = `client-${kind}-${sizeName(bodyBytes)}-${isSend ? client.inFlight : client.batchMax}`
  return {
    id,
    title: isSend ? 'client: send' : 'client: push consumer',
    level: isSend ? 'async' : 'read',
    size: sizeText(bodyBytes),
    inFlight: isSend ? String(client.inFlight) : '32',
    batch: isSend ? 1 : client.batchMax,
    work: { kind: 'client', client },
    contenders: ['Agena', 'RocketMQ'],
    run: USUAL_IDS.includes(id) ? 'usual' : 'thorough',
    isMinor: true,
  }
}
