import type { MessageTypeName } from '../../grpc/protocol/messages.ts'
import type { Topic } from '../topics/topic.ts'
import { acceptedMessageType, routesGroups } from '../topics/topic-attributes.ts'

/** As many as remoting clients ask for. */
export const NEW_TOPIC_QUEUES = 4
/** Priorities need a topic of their own, because they select its queues. */
const MIXED: readonly MessageTypeName[] = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION']
const ALL: readonly MessageTypeName[] = [...MIXED, 'PRIORITY', 'LITE']

/** What one broker's settings of a topic mean for gRPC. */
export interface TopicKind {
  /** Its `message.type`; undefined when that is not known. */
  readonly type: string | undefined
  readonly routesGroups: boolean
}

export const UNKNOWN_KIND: TopicKind = { type: undefined, routesGroups: false }

export function kindOf(topic: Topic | undefined): TopicKind {
  if (topic === undefined) return UNKNOWN_KIND
  return { type: acceptedMessageType(topic.config), routesGroups: routesGroups(topic.config) }
}

/** Without a type, the broker that gets a message decides. */
export function acceptedTypesOf({ type }: TopicKind): readonly MessageTypeName[] {
  if (type === undefined) return ALL
  return type === 'MIXED' ? MIXED : [ALL.find((name) => name === type) ?? 'UNSPECIFIED']
}

/** A lite topic is placed like a message group. */
export function hasGroups(kind: TopicKind): boolean {
  return kind.type === 'LITE' || acceptedTypesOf(kind).includes('FIFO')
}
