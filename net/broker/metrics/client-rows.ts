import { CONSUMER_CONNECTIONS, PRODUCER_CONNECTIONS } from '../../metrics/series.ts'
import type { SnapshotWriter } from '../../metrics/snapshot-writer.ts'
import { versionName } from '../../protocol/version-name.ts'
import { languageCode, languageOf } from '../../remoting/language-code.ts'
import type { ClientMember } from '../clients/client-member.ts'
import type { ClientRegistry } from '../clients/client-registry.ts'
import { isSystemGroup } from '../subscriptions/subscription-groups.ts'

/** RocketMQ's names for its ConsumeType. */
const MODES: ReadonlyMap<string, string> = new Map([
  ['CONSUME_ACTIVELY', 'pull'],
  ['CONSUME_PASSIVELY', 'push'],
  ['CONSUME_POP', 'pop'],
])

/** Clients of the same language, version and protocol. */
interface Kind {
  readonly language: string
  readonly version: string
  readonly protocol: string
  count: number
}

/** The connected consumers by group, and all connected producers. */
export function* clientRows(writer: SnapshotWriter, clients: ClientRegistry): Generator<void> {
  for (const { name, consumeType, members } of clients.consumerGroups) {
    for (const { language, version, protocol, count } of kindsOf(members)) {
      if (!writer.row(CONSUMER_CONNECTIONS)) continue
      writer.label(name)
      writer.label(MODES.get(consumeType) ?? 'other')
      writer.label(language)
      writer.label(version)
      writer.label(protocol)
      writer.label(String(isSystemGroup(name)))
      writer.value(count)
    }
    yield
  }
  const producers = new Map<string, Kind>()
  for (const group of clients.producerGroups) {
    addKinds(producers, clients.producers(group) ?? [])
    yield
  }
  for (const { language, version, protocol, count } of producers.values()) {
    if (!writer.row(PRODUCER_CONNECTIONS)) continue
    writer.label(language)
    writer.label(version)
    writer.label(protocol)
    writer.value(count)
  }
}

function kindsOf(members: Iterable<ClientMember>): Iterable<Kind> {
  const kinds = new Map<string, Kind>()
  addKinds(kinds, members)
  return kinds.values()
}

function addKinds(kinds: Map<string, Kind>, members: Iterable<ClientMember>): void {
  for (const member of members) {
    // Clients could otherwise invent any number of series.
    const language = languageOf(languageCode(member.language)).toLowerCase()
    const version = versionName(member.version).toLowerCase()
    const { protocol = 'remoting' } = member.connection
    const key = `${language} ${version} ${protocol}`
    const kind = kinds.get(key) ?? { language, version, protocol, count: 0 }
    kind.count += 1
    kinds.set(key, kind)
  }
}
