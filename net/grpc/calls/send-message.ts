/** SendMessage. */
import { SerialTasks } from '../../../engine/base/serial-tasks.ts'
import { bodiesAtOnce, bodiesLater } from '../protocol/gzip-bodies.ts'
import type { SentMessage } from '../protocol/messages.ts'
import { ResponseWriter } from '../protocol/response-writer.ts'
import {
  type SendListener,
  type SendRequest,
  type SendResult,
  topicNameOf,
} from '../protocol/send-request.ts'
import { sendRequestOf } from '../protocol/sent-message.ts'
import { overallStatus } from '../protocol/status.ts'
import { lengthTag, varintTag, WireReader } from '../protocol/wire.ts'
import type { Call } from '../transport/call.ts'
import { PREFIX_BYTES } from '../transport/message-prefix.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

/** The fields of `SendMessageResponse`, `SendResultEntry` and `Status`. */
const STATUS = lengthTag(1)
const ENTRY = lengthTag(2)
const MESSAGE_ID = lengthTag(2)
const TRANSACTION_ID = lengthTag(3)
const OFFSET = varintTag(4)
const RECALL_HANDLE = lengthTag(5)
const CODE = varintTag(1)

/** An estimate of the objects of a message that waits. It may have only 20 bytes on the wire. */
const MESSAGE_BYTES = 512

const reader = new WireReader()
const writer = new ResponseWriter()
/** Large bodies are decompressed for one request at a time, which bounds their memory. */
const unzips = new SerialTasks()

interface DecodedRequest {
  readonly messages: readonly SentMessage[]
}

/** Responds when each message is stored or rejected. */
export function sendMessage(
  parts: ServiceParts,
  context: CallContext,
  request: SendRequest | DecodedRequest,
): Promise<undefined> | undefined {
  if ('isScanned' in request) return send(parts, context, request)
  const { call } = context
  const { messages } = request
  const { bodyBytesMax } = parts.settings
  const sendBodies = (bodies: readonly Buffer[]): undefined => {
    // A send that is held back keeps them.
    call.hold(bodies.reduce((sum, { length }) => sum + length, 0))
    return send(parts, context, sendRequestOf(messages, bodies, bodyBytesMax))
  }
  const atOnce = bodiesAtOnce(messages)
  if (atOnce !== undefined) return sendBodies(atOnce)
  const limits = { bodyBytesMax, totalBytesMax: call.requestBytesMax }
  return unzips.run(async () => {
    const bodies = call.isOpen ? await bodiesLater(messages, limits) : []
    return call.isOpen ? sendBodies(bodies) : undefined
  })
}

function send(
  { broker, clients }: ServiceParts,
  context: CallContext,
  request: SendRequest,
): undefined {
  const { messages } = request
  const ids = messages.map(({ id }) => id)
  context.call.holdHeap(ids.reduce((sum, id) => sum + MESSAGE_BYTES + id.length, 0))
  if (!context.call.isOpen) return
  broker.send(context.caller, request, new SendResponse(context.call, ids))
  if (messages.some(({ type }) => type === 'TRANSACTION')) {
    clients.find(context)?.streamOn(context.address)?.noteTransaction(topicNameOf(request))
  }
}

/** Ends a call when it has all results. */
class SendResponse implements SendListener {
  readonly #call: Call
  readonly #ids: readonly string[]
  readonly #results: SendResult[]
  #missingCount: number

  constructor(call: Call, ids: readonly string[]) {
    this.#call = call
    this.#ids = ids
    this.#results = new Array(ids.length)
    this.#missingCount = ids.length
  }

  get isWaiting(): boolean {
    return this.#call.isOpen
  }

  onResult(index: number, result: SendResult): void {
    this.#results[index] = result
    this.#missingCount -= 1
    if (this.#missingCount > 0) return
    writeSendResponse(writer, this.#ids, this.#results)
    this.#call.endFramed(writer.finish())
  }
}

/** @param ids the id of the message of each result */
export function writeSendResponse(
  response: ResponseWriter,
  ids: readonly string[],
  results: readonly SendResult[],
): void {
  response.begin()
  response.status(STATUS, overallStatus(results))
  for (let index = 0; index < results.length; index += 1) {
    const { offset, recallHandle, status, transactionId } = results[index]!
    const entry = response.open(ENTRY)
    response.status(STATUS, status)
    response.text(MESSAGE_ID, ids[index]!)
    if (transactionId !== undefined) response.text(TRANSACTION_ID, transactionId)
    if (offset > 0) response.number(OFFSET, offset)
    if (recallHandle !== undefined) response.text(RECALL_HANDLE, recallHandle)
    response.close(entry)
  }
}

/** Reads another broker's response, with its prefix. `isHalf` says that it has a transaction id. */
export function scanSendResponse(bytes: Buffer): { code: number; isHalf: boolean } {
  const result = { code: 0, isHalf: false }
  reader.begin(bytes, PREFIX_BYTES)
  while (reader.at < bytes.length) {
    const outer = reader.tag(bytes.length)
    if (outer !== STATUS && outer !== ENTRY) {
      reader.skip(outer, bytes.length)
      continue
    }
    for (const end = reader.enter(bytes.length); reader.at < end;) {
      const tag = reader.tag(end)
      if (outer === STATUS && tag === CODE) result.code = reader.int32(end)
      else reader.skip(tag, end)
      result.isHalf ||= outer === ENTRY && tag === TRANSACTION_ID
    }
  }
  return result
}
