import { filters } from './filter.bench.ts'
import { frameSplitting } from './frame-splitter.bench.ts'
import { headerCodecs } from './header-codec.bench.ts'
import type { BenchSuite } from './measure.ts'
import { records } from './record.bench.ts'
import { responses } from './response.bench.ts'

/** All suites, in the order in which a message passes the functions. */
export const suites: readonly BenchSuite[] = [
  frameSplitting,
  headerCodecs,
  records,
  filters,
  responses,
]
