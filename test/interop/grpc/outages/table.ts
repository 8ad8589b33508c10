/** Reads the manual's table of what clients outlast. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../../../scripts/package-root.ts'

const TABLE = /^#+ While a broker is down$[^|]*(?<rows>(?:\|.*\n)+)/m

/** What is killed. `elected` and `slave` are the master and the slave of an elected group. */
export const OUTAGES = ['master', 'shard', 'elected', 'slave'] as const
export type Outage = (typeof OUTAGES)[number]

const OF_ONE_BROKER = ['IP address', 'host name', 'mapped port'] as const
const OF_ALL_BROKERS = ['list', 'load balancer'] as const

export interface Cell {
  /** The title of its column. */
  readonly client: string
  readonly outage: Outage
  readonly endpoint: (typeof OF_ONE_BROKER | typeof OF_ALL_BROKERS)[number]
  /** Whether the endpoint leads to the broker that is killed. */
  readonly isAtVictim: boolean
  readonly continues: boolean
}

const ROW_WORDS = { master: 'masters', shard: 'shards', elected: 'elected', slave: 'elected' }

/** Without those in which the client cannot use the endpoint. @throws if the table has a gap */
export function cellsOfManual(): Cell[] {
  const page = readFileSync(join(packageRoot, 'docs/grpc.md'), 'utf8')
  const [titles, , ...rows] = TABLE.exec(page)!.groups!['rows']!.trim().split('\n').map(textsOf)
  const ways = [
    ...OF_ONE_BROKER.map((endpoint) => ({ endpoint, isAtVictim: false })),
    ...[...OF_ONE_BROKER, ...OF_ALL_BROKERS].map((endpoint) => ({ endpoint, isAtVictim: true })),
  ]
  const cases = OUTAGES.flatMap((outage) => ways.map((way) => ({ ...way, outage })))
  return cases.flatMap((one) => {
    const [row, second] = rows.filter(
      ([endpoints, clusters]) =>
        endpoints!.includes(one.endpoint) && clusters!.includes(ROW_WORDS[one.outage]),
    )
    if (row === undefined || second !== undefined) {
      throw new Error(`the table needs one row for ${one.endpoint} and ${ROW_WORDS[one.outage]}`)
    }
    return row.slice(2).flatMap((text, at) => {
      if (text === 'n/a') return []
      if (text !== 'any' && text !== 'other') throw new Error(`the table has the cell "${text}"`)
      return { ...one, client: titles![at + 2]!, continues: text === 'any' || !one.isAtVictim }
    })
  })
}

function textsOf(row: string): string[] {
  return row.split(/ *\| */).slice(1, -1)
}
