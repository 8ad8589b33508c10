/** Units as people write them. `units.ts` is also compiled to WebAssembly, and has only numbers. */
import { DAY_MS, GIB, HOUR_MS, KIB, MIB, MINUTE_MS, SECOND_MS } from './units.ts'

/** The units of durations in settings and arguments. */
export const MS_PER_UNIT: Readonly<Record<string, number>> = {
  ms: 1,
  s: SECOND_MS,
  m: MINUTE_MS,
  h: HOUR_MS,
  d: DAY_MS,
  w: 7 * DAY_MS,
}

const SIZE_UNITS = [
  [1024 * GIB, 'TiB'],
  [GIB, 'GiB'],
  [MIB, 'MiB'],
  [KIB, 'KiB'],
] as const

/** Formats a size as in `1.5 GiB`. */
export function byteText(bytes: number): string {
  const [size, name] = SIZE_UNITS.find(([least]) => bytes >= least) ?? [1, 'B']
  return size === 1 ? `${Math.max(0, bytes)} B` : `${(bytes / size).toFixed(1)} ${name}`
}
