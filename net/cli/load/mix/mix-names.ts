/**
 * - `realistic`: what applications send, see shop-traffic.ts.
 * - `fixed`: its control, with the same mean sizes and counts, but fixed widths and only ASCII.
 * - `minimal`: one tag, no keys, no properties, and a body of one repeated byte.
 */
export const MIX_NAMES = ['realistic', 'fixed', 'minimal'] as const
export type MixName = (typeof MIX_NAMES)[number]

export const DEFAULT_SEED = 1
