/**
 * Lists light queues for other brokers and for tools: LIST_LIGHT_QUEUES in pages, and their offsets
 * in the single frame of GET_ALL_CONSUMER_OFFSET.
 */
import { nextTurn } from '../../../engine/base/real-timers.ts'
import { countedNameOf, isLightName } from '../../../engine/format/light-names.ts'
import type { LightQueues } from '../../../workers/store/store.ts'
import { LightQueuePage, ListLightQueuesHeader } from '../../protocol/consumer-offset.ts'
import { decodeHeader, encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { BrokerError } from '../base/broker-error.ts'
import { allLightOffsets, type LightOffsets } from './light-offsets.ts'
import { SEPARATOR, topicAndGroup } from './offset-table.ts'

/** Queues or offsets that are handled in one turn of the event loop. */
const SLICE_COUNT = 2048

/** JSON members for the two tables of code 43. Each piece begins with a comma. */
export interface ListedOffsets {
  readonly offsetTable: Buffer[]
  readonly lmqOffsetTable: Buffer[]
}

/** @throws {BrokerError} INVALID_PARAMETER for a cursor from before a rebuild, which changes ids */
export async function listLightQueues(
  light: LightQueues | undefined,
  offsets: LightOffsets,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { cursor } = decodeHeader(ListLightQueuesHeader, request.extFields)
  await light?.streams.whenReady()
  const none = { emptyEnds: new Map(), lags: new Map(), cursor: undefined }
  const body = encodeBody(LightQueuePage, light ? pageAt(light, offsets, cursor) : none)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/** Reads all pages. @param ask sends a request, and throws unless it succeeds */
export async function* lightQueuePages(
  ask: (code: RequestCode, extFields: RemotingCommand['extFields']) => Promise<RemotingCommand>,
): AsyncGenerator<LightQueuePage> {
  let cursor: string | undefined
  do {
    const extFields = encodeHeaderFields(ListLightQueuesHeader, { cursor })
    const { body } = await ask(RequestCode.LIST_LIGHT_QUEUES, extFields)
    const page = decodeBody(LightQueuePage, body)
    yield page
    cursor = page.cursor
  } while (cursor !== undefined)
}

/** The offsets that fit into so many bytes, the recent ones first. @throws as `assertReady` */
export async function listLightOffsets(
  light: LightQueues,
  offsets: LightOffsets,
  bytesMax: number,
): Promise<ListedOffsets & { readonly isComplete: boolean }> {
  const listed: ListedOffsets = { offsetTable: [], lmqOffsetTable: [] }
  const members = { offsetTable: '', lmqOffsetTable: '' }
  const endSlice = (): void => {
    for (const table of ['offsetTable', 'lmqOffsetTable'] as const) {
      if (members[table] !== '') listed[table].push(Buffer.from(members[table]))
      members[table] = ''
    }
  }
  let [count, bytes] = [0, 0]
  for (const [key, offset] of allLightOffsets(light.streams, offsets.snapshot(undefined))) {
    // Its queue was released since the last slice.
    if (offset < 0) continue
    const isLightGroup = isLightName(topicAndGroup(key)[1])
    const member = `,${JSON.stringify(key)}:${isLightGroup ? offset : `{"0":${offset}}`}`
    bytes += Buffer.byteLength(member)
    if (bytes > bytesMax) break
    members[isLightGroup ? 'lmqOffsetTable' : 'offsetTable'] += member
    count += 1
    if (count % SLICE_COUNT > 0) continue
    endSlice()
    await nextTurn()
    light.assertReady()
  }
  endSlice()
  return { ...listed, isComplete: bytes <= bytesMax }
}

function pageAt(light: LightQueues, offsets: LightOffsets, cursor?: string): LightQueuePage {
  light.assertReady()
  const { streams } = light
  const build = `${streams.units.seed}:`
  const fromId = Number(cursor?.slice(build.length) ?? 0)
  if (cursor?.startsWith(build) === false || !Number.isSafeInteger(fromId) || fromId < 0) {
    const remark = 'the cursor is not of the present light queues: list them again'
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, remark)
  }
  const toId = Math.min(fromId + SLICE_COUNT, streams.count)
  const [emptyEnds, lags] = [new Map<string, number>(), new Map<string, number>()]
  for (let id = fromId; id < toId; id += 1) {
    const [end, first] = [streams.nextOffset(id), streams.minOffset(id)]
    if (end === 0) continue
    const name = light.nameOf(id)
    // An empty lite topic is as good as released.
    if (first === end && !streams.table.isLite(id)) emptyEnds.set(name, end)
    for (const group of offsets.groupsAt(id)) {
      const key = countedNameOf(name) + SEPARATOR + countedNameOf(group)
      const lag = Math.max(0, end - Math.max(first, offsets.at(group, id)))
      lags.set(key, (lags.get(key) ?? 0) + lag)
    }
  }
  return { emptyEnds, lags, cursor: toId < streams.count ? build + toId : undefined }
}
