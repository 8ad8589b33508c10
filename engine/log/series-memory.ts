/** The memory that the log shares with its WebAssembly code (assembly/). Offsets in bytes. */

/** Values of a series of records, see `RecordSeries`. */
export const SERIES_START = 0
export const SERIES_COUNT = 4
export const SERIES_PHYSICAL_OFFSET = 8
export const SERIES_QUEUE_OFFSET = 16
export const SERIES_QUEUE_ID = 24
export const SERIES_TOPIC_BYTES = 28
export const SERIES_BORN_TIMESTAMP = 32
/** Born host, store time and store host as in a record, with IPv4 addresses. */
export const SERIES_HOSTS = 40
export const SERIES_HOSTS_BYTES = 24
export const SERIES_TOPIC = 64
/** Lengths of the bodies follow the longest topic. */
export const SERIES_BODIES = 192
export const SERIES_COUNT_MAX = 1024
export const SERIES_BYTES = SERIES_BODIES + 4 * SERIES_COUNT_MAX
