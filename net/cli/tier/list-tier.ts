/** `agena store tier list`. It reads only one manifest. */

import { HOUR_MS } from '../../../engine/base/units.ts'
import { byteText } from '../../../engine/base/written-units.ts'
import {
  endOf,
  type LogPiece,
  pieceKey,
  type TierTimes,
  tablesKey,
} from '../../../engine/tier/manifest.ts'
import { listStates, type TierState } from '../../../workers/tier/shared-manifest.ts'
import { fittingTable, formatTime } from '../inspect/format-inspection.ts'
import { labelledLines, outputWidth } from '../output-width.ts'
import type { FoundTier, TierArguments, TierOutput } from './found-tier.ts'

export interface ListArguments extends TierArguments {
  readonly queues?: boolean
  readonly states?: boolean
}

interface Range {
  readonly startOffset: number
  readonly endOffset: number
}

type ListedPiece = Range & { readonly key: string }

interface TierListing extends Range {
  readonly location: string
  /** The number of the manifest; 0 in format 1, which has no times. */
  readonly state: number
  readonly times: TierTimes | undefined
  readonly states: readonly TierState[] | undefined
  readonly writer: { readonly place: string; readonly term: number; readonly epoch: number }
  /** The time of the state that a restore gets; 0 before the first complete upload. */
  readonly savedMs: number
  readonly tables: readonly string[]
  readonly segments: readonly (ListedPiece & { readonly minMs: number; readonly maxMs: number })[]
  readonly tail: readonly ListedPiece[]
  readonly queues:
    | readonly (Range & { readonly topic: string; readonly queueId: number })[]
    | undefined
}

export async function listTier(
  { location, manifest, objects }: FoundTier,
  options: ListArguments,
): Promise<TierOutput> {
  const { history, progress, tail, writer } = manifest
  const queues = history.queues
    .map(({ topic, queueId, minOffset, endOffset }) => ({
      topic,
      queueId,
      startOffset: minOffset,
      endOffset,
    }))
    .sort((left, right) => left.topic.localeCompare(right.topic) || left.queueId - right.queueId)
  const listing: TierListing = {
    location,
    state: manifest.number,
    times: manifest.times,
    states: options.states === true ? await listStates(objects) : undefined,
    writer: { place: writer.place, term: writer.term, epoch: writer.epoch },
    startOffset: history.startOffset,
    endOffset: endOf(manifest),
    savedMs: progress?.takenMs ?? 0,
    tables: (['decisions', 'progress'] as const).flatMap((kind) =>
      manifest[kind] ? tablesKey(kind, manifest[kind]) : [],
    ),
    segments: history.segments.map((one) => ({
      ...listed('log', one),
      minMs: one.minMs,
      maxMs: one.maxMs,
    })),
    tail: tail.map((piece) => listed('tail', piece)),
    queues: options.queues === true ? queues : undefined,
  }
  return { json: listing, text: formatListing(listing, outputWidth()) }
}

function listed(folder: 'log' | 'tail', piece: LogPiece): ListedPiece {
  return {
    key: pieceKey(folder, piece),
    startOffset: piece.startOffset,
    endOffset: piece.endOffset,
  }
}

function formatListing(listing: TierListing, width: number): string {
  const { endOffset, queues, segments, startOffset, states, tail, times, writer } = listing
  const table = (title: string, head: string[], rows: string[][]): string =>
    rows.length === 0 ? `${title}: none\n` : `${title}\n${fittingTable(head, rows, width)}\n`
  const tailBytes = endOffset - (tail[0]?.startOffset ?? endOffset)
  const overview: [string, string][] = [
    ['tier', listing.location],
    ['writer', `${writer.place}, term ${writer.term}, epoch ${writer.epoch}`],
    ['log', `${sizeOf(listing)}, ${startOffset} to ${endOffset}`],
    ['tail', `${byteText(tailBytes)} (objects: ${tail.length})`],
    ['tables', listing.tables.join(', ') || 'none'],
    ['state of', `${formatTime(listing.savedMs)}, number ${listing.state}`],
  ]
  if (times !== undefined) {
    const [reserved, grace] = [times.tierReservedMs, times.tierGraceMs].map(hoursOf)
    overview.push(['keeps', `segments for ${reserved}, earlier states for ${grace}`])
  }
  const stateRows = states?.map((one) => [String(one.number), formatTime(one.modifiedMs)])
  const segmentRows = segments.map((one) => [
    one.key,
    sizeOf(one),
    formatTime(one.minMs),
    formatTime(one.maxMs),
  ])
  const queueRows = queues?.map((one) =>
    [one.topic, one.queueId, one.startOffset, one.endOffset].map(String),
  )
  return [
    labelledLines(overview, width),
    table('sealed segments', ['object', 'size', 'oldest', 'newest'], segmentRows),
    ...(queueRows ? [table('their queues', ['topic', 'queue', 'min', 'max'], queueRows)] : []),
    ...(stateRows ? [table('states', ['number', 'written'], stateRows)] : []),
  ].join('\n')
}

function hoursOf(ms: number): string {
  return `${Number((ms / HOUR_MS).toFixed(3))} h`
}

function sizeOf({ startOffset, endOffset }: Range): string {
  return byteText(endOffset - startOffset)
}
