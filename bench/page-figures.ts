/** Figures as the manual shows them. Runs differ too much for more than two significant digits. */

const THOUSAND = 1000

export function twoDigits(value: number): string {
  return Number(value.toPrecision(2)).toLocaleString('en')
}

export function rateText(perSecond: number): string {
  return withUnit(perSecond, ['/s', ' k/s', ' M/s'])
}

export function timeText(us: number): string {
  return withUnit(us, [' µs', ' ms', ' s'])
}

/** @param units each a thousand times the one before */
function withUnit(value: number, [unit, ...larger]: readonly string[]): string {
  const isLarge = larger.length > 0 && Number(value.toPrecision(2)) >= THOUSAND
  return isLarge ? withUnit(value / THOUSAND, larger) : `${twoDigits(value)}${unit}`
}
