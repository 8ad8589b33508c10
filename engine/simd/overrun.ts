/** Vector code reads and writes up to this many bytes behind a range, see assembly/bytes.ts. */
export const OVERRUN_BYTES = 64
