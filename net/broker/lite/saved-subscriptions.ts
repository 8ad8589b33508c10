/**
 * The lite topics of each client, in `agena/lite-subscriptions.json`. The next master starts with
 * them, because Apache's clients repeat theirs only every 30 s, and not at every address.
 */
import type { Logger } from '../../../engine/base/logger.ts'
import { int64, object } from '../../protocol/json-shape.ts'
import { ProgressMap } from '../base/progress-map.ts'
import { NameSet } from './evictions.ts'

interface SavedClient {
  /** On a master, the client's own set. It is encoded only for a save or a replica. */
  readonly names: Set<string>
  /** Its last request, in ms since 1970. */
  readonly seenAtMs: number
}

const SavedClient = object<SavedClient>({ names: NameSet, seenAtMs: int64 })

/** By `clientKeyOf`. */
export class SavedSubscriptions extends ProgressMap<SavedClient> {
  /** Whether a subscription has ended. Its client must not get it back after a crash. */
  hasRemovals = false

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(work: string, logger: Logger) {
    super(work, 'lite-subscriptions', SavedClient, logger)
  }

  /** Empties the table. @returns its entries */
  takeAll(): (readonly [key: string, SavedClient])[] {
    const entries = [...this.byKey]
    this.byKey.clear()
    for (const [key] of entries) this.noteChange(key)
    return entries
  }

  /** Call it after each change of a client's names. */
  put(key: string, client: SavedClient): void {
    if (client.names.size > 0) this.byKey.set(key, client)
    else if (!this.byKey.delete(key)) return
    this.noteChange(key)
  }

  override save(): Promise<boolean> {
    this.hasRemovals = false
    return super.save()
  }
}
