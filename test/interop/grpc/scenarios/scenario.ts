import type { Language } from '../client-programs.ts'
import type { ConsumeResult, Incoming } from '../requests.ts'
import type { ServerKind } from '../servers.ts'
import type { Stage } from '../stage.ts'

export interface Scenario {
  readonly title: string
  /** @default everywhere */
  readonly appliesTo?: (server: ServerKind, language: Language) => boolean
  run(stage: Stage): Promise<void>
}

/** For behavior that Apache's proxy does not have. */
export function withoutProxy({ hasProxy }: ServerKind): boolean {
  return !hasProxy
}

/** Sorted, since the order between queues varies. */
export function bodiesOf(messages: readonly Pick<Incoming, 'body'>[]): string[] {
  return messages.map(({ body }) => body).sort()
}

/** A listener that adds each message to a list. */
export function collectInto(messages: Incoming[]): (message: Incoming) => ConsumeResult {
  return (message) => {
    messages.push(message)
    return 'SUCCESS'
  }
}
