/** Passes the reports of the threads to the parts of the store that have asked for the work. */

import type { LifecycleStatus } from '../engine/base/lifecycle.ts'
import type { StoreConfig } from '../engine/store/store-options.ts'
import { type BuildingStore, notePause } from './building-pause.ts'
import type { Report } from './messages.ts'
import type { RetentionLoop } from './retention-loop.ts'
import type { SegmentAllocator } from './segment-allocator.ts'
import type { TopicDeletions } from './topic-deletions.ts'

interface ReportedStore extends BuildingStore {
  readonly status: LifecycleStatus
  readonly config: StoreConfig
  readonly retention: RetentionLoop
  readonly deletions: TopicDeletions
}

export function deliverReport(
  report: Report,
  store: ReportedStore,
  allocator: SegmentAllocator,
): void {
  switch (report.kind) {
    case 'prepared':
      if (store.status === 'open') allocator.onPrepared(report.startOffset)
      break
    case 'not-prepared':
      if (store.status === 'open') allocator.onFailed(report.startOffset, report)
      break
    case 'paused':
      notePause(store, report.reason)
      store.retention.checkSoon()
      break
    case 'disk-checked':
      if (store.status === 'open') allocator.onDiskChecked(report.space, store.config)
      store.retention.receive(report)
      break
    case 'segment-deleted':
    case 'segment-not-deleted':
      store.retention.receive(report)
      break
    case 'deletions-saved':
    case 'topic-deleted':
    case 'queue-deleted':
      store.deletions.receive(report)
      break
    default:
      break
  }
}
