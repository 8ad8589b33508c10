/**
 * Decides whether a user's policies allow what a request needs (DefaultAuthorizationProvider). Of
 * the entries that match, the most specific one decides, and among equals a denial. Default entries
 * count only when no custom one matches.
 */
import { isWithin } from '../../remoting/address-ranges.ts'
import type { Action, Need, ResourceType } from '../base/permissions.ts'

export interface PolicyEntry {
  /** `Topic:NAME`, `Group:PREFIX*`, `Cluster:NAME`, or `*` for everything. */
  readonly resource: string
  /** Actions, or `All`. */
  readonly actions: readonly (Action | 'All')[]
  /** Addresses or networks; empty for all. */
  readonly sourceIps: readonly string[]
  readonly decision: 'Allow' | 'Deny'
}

export interface Policies {
  readonly custom: readonly PolicyEntry[]
  readonly defaults: readonly PolicyEntry[]
}

export const NO_POLICIES: Policies = Object.freeze({ custom: [], defaults: [] })

/** Who asks, from where. */
export interface Asker {
  readonly policies: Policies
  /** Address without port. */
  readonly sourceIp: string
  readonly clusterName: string
}

/** The entry that decides about a need; undefined when none covers it, which means no. */
export function decidingEntry(need: Need, asker: Asker): PolicyEntry | undefined {
  const { custom, defaults } = asker.policies
  const applying = (entries: readonly PolicyEntry[]) =>
    entries.filter((entry) => applies(entry, need, asker))
  const own = applying(custom)
  return bestOf(own, [], need, asker) ?? bestOf(applying(defaults), own, need, asker)
}

/** Whether an entry is about the action and the source address. */
function applies({ actions, sourceIps }: PolicyEntry, need: Need, { sourceIp }: Asker): boolean {
  return (
    need.actions.some((action) => actions.includes(action) || actions.includes('All')) &&
    (sourceIps.length === 0 || isWithin(sourceIp, sourceIps))
  )
}

/** @param overriding entries that come before all `entries` */
function bestOf(
  entries: readonly PolicyEntry[],
  overriding: readonly PolicyEntry[],
  need: Need,
  { clusterName }: Asker,
): PolicyEntry | undefined {
  const name = need.type === 'Cluster' && need.name === '' ? clusterName : need.name
  const matching = entries.filter((entry) => {
    if (!matchesResource(entry.resource, need.type, name)) return false
    if (need.isExact !== true || !entry.resource.endsWith('*')) return true
    return !need.actions.includes('Pub') && allowsAllTopics(entry, entries, overriding)
  })
  return matching.sort(
    (left, right) =>
      precisionOf(right.resource) - precisionOf(left.resource) ||
      Number(right.decision === 'Deny') - Number(left.decision === 'Deny'),
  )[0]
}

/** A user who may consume every topic learns nothing from one that holds messages of others. */
function allowsAllTopics(
  { decision, resource }: PolicyEntry,
  peers: readonly PolicyEntry[],
  overriding: readonly PolicyEntry[],
): boolean {
  if (decision !== 'Allow' || (resource !== '*' && resource !== 'Topic:*')) return false
  const stronger = peers.filter((peer) => precisionOf(peer.resource) >= precisionOf(resource))
  return ![...overriding, ...stronger].some((other) => {
    return other.decision === 'Deny' && /^(\*$|Topic:)/.test(other.resource)
  })
}

function matchesResource(resource: string, type: ResourceType, name: string): boolean {
  if (resource === '*') return true
  const [ownType, pattern] = splitResource(resource)
  if (ownType !== type) return false
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name
}

/** A name beats a prefix, a long prefix beats a short one, and any of them beats `*`. */
function precisionOf(resource: string): number {
  if (resource === '*') return -1
  const [, pattern] = splitResource(resource)
  return pattern.endsWith('*') ? pattern.length - 1 : Number.POSITIVE_INFINITY
}

function splitResource(resource: string): readonly [type: string, pattern: string] {
  const colon = resource.indexOf(':')
  return [resource.slice(0, colon), resource.slice(colon + 1)]
}
