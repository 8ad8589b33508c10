import type { BrokerRow } from '../../answers.ts'
import { clock } from '../format.ts'

export function BrokerName({ broker: { address, name } }: { readonly broker: BrokerRow }) {
  return (
    <th scope="row">
      <strong>{name}</strong> <span class="faint">{address}</span>
    </th>
  )
}

/** Replaces the figures of a broker that is down; undefined while it is up. */
export function outageText({ missingSinceMs, silentSinceMs }: BrokerRow): string | undefined {
  if (missingSinceMs !== null) return `missing since ${clock(missingSinceMs, true)}`
  return silentSinceMs === null ? undefined : `no response since ${clock(silentSinceMs, true)}`
}

export function brokerKey({ address, name }: BrokerRow): string {
  return `${name} ${address}`
}
