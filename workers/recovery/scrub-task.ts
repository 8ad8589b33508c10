/** Entry of the scrub thread. Each task covers one segment, at a low priority. */
import { unreachable } from '../../engine/base/assert.ts'
import { systemClock } from '../../engine/base/real-timers.ts'
import { lowerOwnPriority } from '../../engine/base/thread-priority.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import type { StoreLayout } from '../../engine/file/store-layout.ts'
import { loadBlockHasher } from '../../engine/verify/block-hashes.ts'
import { type HashStep, hashStep, type ScrubStep, scrubStep } from '../../engine/verify/scrub.ts'
import { ThreadThrottle } from '../threads/thread-throttle.ts'

interface ScrubTaskPlace {
  readonly layout: StoreLayout
  readonly segmentBytes: number
  readonly sealedOffset: number
  readonly bytesPerSecond: number
  /** See JobWord. */
  readonly words: SharedArrayBuffer
}

export interface HashTask extends ScrubTaskPlace {
  readonly kind: 'hash'
  readonly trustedOffset: number
  readonly damaged: readonly number[]
}

export interface CompareTask extends ScrubTaskPlace {
  readonly kind: 'compare'
  readonly intervalMs: number
}

const files = nodeFileSystem()
const hasher = await loadBlockHasher()
lowerOwnPriority()

export default function run(task: HashTask | CompareTask): HashStep | ScrubStep {
  const throttle = new ThreadThrottle(task.words, task.bytesPerSecond)
  switch (task.kind) {
    case 'hash':
      return hashStep(files, hasher, task, throttle)
    case 'compare':
      return scrubStep(files, hasher, { ...task, nowMs: systemClock() }, throttle)
    default:
      return unreachable(task)
  }
}
