/** Loads the WebAssembly code that reads sends and writes deliveries, and gives it its tables. */
import { systemClock } from '../../../engine/base/real-timers.ts'
import { I32_BYTES, KIB } from '../../../engine/base/units.ts'
import { PropertyName } from '../../../engine/format/message-const.ts'
import { NAME_VALUE_SEPARATOR } from '../../../engine/format/properties-codec.ts'
import { type Call, LinearMemory } from '../../../engine/simd/linear-memory.ts'
import { NameTable } from '../../../engine/simd/name-table.ts'
import { DELAY_NAMES, HIDDEN_NAMES } from '../protocol/property-names.ts'
import { CODE } from './codec-code.ts'
import * as layout from './codec-memory.ts'

const NAMES_BYTES = 8 * KIB
const MD5_STEP_COUNT = 64
const FIELD_OF_NAME: ReadonlyMap<string, number> = new Map([
  ...[...HIDDEN_NAMES, PropertyName.INNER_NUM].map((name) => [name, layout.FIELD_OTHER] as const),
  ...DELAY_NAMES.map((name) => [name, layout.FIELD_DELAY] as const),
  [PropertyName.TAGS, layout.FIELD_TAG],
  [PropertyName.KEYS, layout.FIELD_KEYS],
  [PropertyName.UNIQ_CLIENT_MESSAGE_ID_KEYIDX, layout.FIELD_ID],
  [PropertyName.BORN_HOST, layout.FIELD_BORN_HOST],
  [PropertyName.SHARDING_KEY, layout.FIELD_GROUP],
  [PropertyName.TRACE_CONTEXT, layout.FIELD_TRACE],
  [PropertyName.PRIORITY, layout.FIELD_PRIORITY],
  [PropertyName.TRANSACTION_PREPARED, layout.FIELD_TRANSACTION],
  [PropertyName.DLQ_ORIGIN_TOPIC, layout.FIELD_ORIGIN_TOPIC],
  [PropertyName.DLQ_ORIGIN_MESSAGE_ID, layout.FIELD_ORIGIN_ID],
  [PropertyName.TIMER_DELIVER_MS, layout.FIELD_DELIVERY_TIME],
  [PropertyName.BORN_TIMESTAMP, layout.FIELD_BORN_TIME],
  [PropertyName.PRODUCER_GROUP, layout.FIELD_PRODUCER_GROUP],
  [PropertyName.CHECK_IMMUNITY_TIME_IN_SECONDS, layout.FIELD_RECOVERY_TIME],
  [PropertyName.LITE_TOPIC, layout.FIELD_LITE_TOPIC],
])

export interface Codec {
  /** The whole memory. The code takes and returns positions in it. */
  readonly bytes: Buffer
  readonly view: DataView
  /** The position from which the offsets of codec-memory.ts count. */
  readonly base: number
  /** See assembly/send.ts. */
  readonly scanSend: Call
  /** See assembly/delivery.ts. */
  readonly writeDelivery: Call
}

/** Undefined without WebAssembly: see {@link LinearMemory.reserve}. */
export const codec: Codec | undefined = loadCodec()

function loadCodec(): Codec | undefined {
  const memory = LinearMemory.reserve(layout.CODEC_BYTES + NameTable.memoryBytes(NAMES_BYTES) + KIB)
  if (memory === undefined) return undefined
  const { bytes, view } = memory
  const base = memory.allotAt(layout.CODEC_BYTES)
  const names = new NameTable(memory, NAMES_BYTES)
  for (const [name, field] of FIELD_OF_NAME) {
    names.add(name, [field, Number(HIDDEN_NAMES.has(name))])
    if (field >= layout.FIELD_DELAY) continue
    const at = base + layout.PROPERTY_STARTS + field * layout.PROPERTY_START_BYTES
    bytes[at] = bytes.write(name + String.fromCharCode(NAME_VALUE_SEPARATOR), at + 1)
  }
  for (let step = 0; step < MD5_STEP_COUNT; step += 1) {
    const sine = Math.floor(Math.abs(Math.sin(step + 1)) * 2 ** 32)
    view.setUint32(base + layout.MD5_SINES + step * I32_BYTES, sine, true)
  }
  const code = memory.load<'place' | 'scanSend' | 'writeDelivery'>(CODE, {
    state: { nowMs: () => systemClock() },
  })
  code.place(base, names.at)
  return { bytes, view, base, scanSend: code.scanSend, writeDelivery: code.writeDelivery }
}
