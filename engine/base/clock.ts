/** Returns the time in milliseconds since 1970. Tests inject one that they can set. */
export type Clock = () => number

export const systemClock: Clock = () => Date.now()
