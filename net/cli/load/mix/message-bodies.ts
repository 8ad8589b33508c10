import { I64_BYTES, MIB } from '../../../../engine/base/units.ts'
import type { Draws } from './draws.ts'
import { CITIES, PRODUCTS } from './shop-traffic.ts'

/** Of the sizes' logarithms: nine of ten sizes lie between 0.4 and 2 times their mean. */
const SIZE_DEVIATION = 0.5
/** Room for the time that `--stamp` writes into a body. */
const BODY_BYTES_MIN = I64_BYTES
/** Sizes spread less where a request could exceed this, which is half of a broker's usual limit. */
const REQUEST_BYTES_MAX = 2 * MIB
const ITEM_COUNT = 512
const DOCUMENT_END = '],"ref":"'
const REFERENCE_END = '"}'

/** `count` sizes with a log-normal distribution, whose mean is exactly `meanBytes`. */
export function spreadSizes(
  draws: Draws,
  count: number,
  { meanBytes, batchCount }: { readonly meanBytes: number; readonly batchCount: number },
): number[] {
  const weights = Array.from({ length: count }, () => Math.exp(SIZE_DEVIATION * draws.normal()))
  const meanWeight = weights.reduce((sum, weight) => sum + weight, 0) / count
  const above = weights.reduce((most, weight) => Math.max(most, weight)) / meanWeight - 1
  const roomBytes = REQUEST_BYTES_MAX / batchCount - meanBytes
  const scaleBytes = Math.max(
    0,
    Math.min(meanBytes - BODY_BYTES_MIN, roomBytes / Math.max(1, above)),
  )
  // Each size makes up for the rounding of the one before.
  let carry = 0
  return weights.map((weight) => {
    const exact = meanBytes + scaleBytes * (weight / meanWeight - 1) + carry
    const size = Math.round(exact)
    carry = exact - size
    return size
  })
}

/** Writes orders as JSON documents of any size. */
export class OrderBodies {
  readonly #draws: Draws
  readonly #items: readonly Buffer[]

  constructor(draws: Draws, script: 'any' | 'ascii') {
    this.#draws = draws
    const names = [...PRODUCTS, ...CITIES].filter((name) => {
      return script === 'any' || Buffer.byteLength(name) === name.length
    })
    this.#items = Array.from({ length: ITEM_COUNT }, () => {
      const item = {
        sku: draws.digits(7),
        name: draws.pick(names),
        cents: draws.between(99, 99_999),
      }
      return Buffer.from(JSON.stringify(item))
    })
  }

  /** A body of exactly `size` bytes. One that is too small for a document has only digits. */
  create(size: number): Buffer {
    const draws = this.#draws
    const start = `{"order":${draws.digits(10)},"items":[`
    const itemsEnd = size - DOCUMENT_END.length - REFERENCE_END.length
    if (itemsEnd < start.length) return Buffer.from(draws.hex(size))
    const body = Buffer.alloc(size, ',')
    let at = body.write(start)
    for (let comma = 0; ; comma = 1) {
      const item = draws.pick(this.#items)
      if (at + comma + item.length > itemsEnd) break
      body.set(item, at + comma)
      at += comma + item.length
    }
    body.write(DOCUMENT_END + draws.hex(itemsEnd - at) + REFERENCE_END, at)
    return body
  }
}
