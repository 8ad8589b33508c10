/**
 * Keeps memory of the log for those who use it beyond the tick, as a socket does until it sends.
 */
import { LinkedList } from '../../engine/base/linked-list.ts'
import type { LogSpan } from '../../engine/read/log-span.ts'

interface Lease {
  readonly physicalOffset: number
  readonly holder: unknown
  readonly onOverdue: (holder: never) => void
}

export class Leases {
  readonly #leases = new LinkedList<Lease>()

  get count(): number {
    return this.#leases.size
  }

  /**
   * Keeps all of a span's memory as it is.
   * @param onOverdue must end the lease soon: retention has waited too long for it
   * @returns a function that ends the lease
   */
  take<Holder>(
    { memory, physicalOffset }: LogSpan,
    holder: Holder,
    onOverdue: (holder: Holder) => void,
  ): () => void {
    memory.retain()
    const link = this.#leases.add({ physicalOffset, holder, onOverdue })
    return () => {
      if (link.list === undefined) return
      link.list.remove(link)
      memory.release()
    }
  }

  /** Asks for the end of all leases in a part of the log that is to be deleted. */
  recall({ startOffset, endOffset }: { startOffset: number; endOffset: number }): void {
    for (const { physicalOffset, holder, onOverdue } of this.#leases) {
      if (physicalOffset >= startOffset && physicalOffset < endOffset) onOverdue(holder as never)
    }
  }
}
