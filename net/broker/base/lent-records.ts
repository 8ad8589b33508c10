/** Sends records from the store's own memory, without a copy. */

import type { Leases, LogSpan } from '../../../workers/store/store.ts'
import type { ConnectionOutput } from '../../remoting/connection-output.ts'

/** The spans are leased until the output has sent them. @param onOverdue see {@link Leases.take} */
export function appendSpans<Output extends Pick<ConnectionOutput, 'appendParts'>>(
  output: Output,
  spans: readonly LogSpan[],
  leases: Leases,
  onOverdue: (output: Output) => void,
): void {
  for (let first = 0; first < spans.length;) {
    const span = spans[first]!
    let end = first + 1
    while (spans[end]?.memory === span.memory) end += 1
    output.appendParts(span.memory.bytes, spans, first, end, leases.take(span, output, onOverdue))
    first = end
  }
}
