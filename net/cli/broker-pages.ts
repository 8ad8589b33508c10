import type { AdminClient } from '../client/admin/admin-client.ts'
import { ClientError } from '../client/index.ts'
import type { BrokerAddress } from '../client/instance/route-cache.ts'
import { type ClusterScope, isIncomplete, mastersIn, reportIncomplete } from './missing-masters.ts'
import { printNote } from './terminal.ts'

/** Items of one request. */
export const PAGE_COUNT = 250

/** A part of a broker's list. */
export interface Page<Item> {
  readonly items: readonly Item[]
  /** Where the broker goes on; undefined at its end. */
  readonly next: string | undefined
  /** Whether the broker leaves out topics that the user may not read. */
  readonly isFiltered?: boolean | undefined
}

export interface BrokerPage<Item> extends Page<Item> {
  readonly broker: BrokerAddress
}

interface ListScope extends ClusterScope {
  /** Whether the command changes all messages, and so fails without some. @default false */
  readonly all?: boolean
  /** `next` of a page of an earlier command. */
  readonly after?: string
}

/**
 * Reads a list that all brokers have a part of, one broker after the other. The `next` of a page
 * says where a later command goes on, and is undefined at the end of the whole list. A broker
 * that fails is reported, and the list goes on with the next one.
 */
export async function* brokerPages<Item>(
  admin: AdminClient,
  { after, all = false, ...scope }: ListScope,
  read: (broker: BrokerAddress, position: string | undefined) => Promise<Page<Item>>,
): AsyncGenerator<BrokerPage<Item>, void, undefined> {
  const masters = await mastersIn(admin, scope)
  const [, brokerName, place] = /^(.*)\/(.*)$/.exec(after ?? '') ?? []
  const first = masters.findIndex((broker) => broker.brokerName === brokerName)
  if (after !== undefined && first < 0) {
    throw new ClientError('CLIENT_OPTION_INVALID', `no list ended at ${after}`)
  }
  let position = place === '' ? undefined : place
  let wasFiltered = false
  const brokers = masters.slice(Math.max(0, first))
  for (const [index, broker] of brokers.entries()) {
    const following = brokers[index + 1]
    do {
      const page = await read(broker, position).catch((error) => skip(broker, error))
      const { items, next, isFiltered = false } = page
      if (isFiltered && !wasFiltered) reportFiltered(scope.topic, all)
      wasFiltered ||= isFiltered
      position = next
      const end = following === undefined ? undefined : `${following.brokerName}/`
      yield { broker, items, next: next === undefined ? end : `${broker.brokerName}/${next}` }
    } while (position !== undefined)
  }
}

/** A user who may read only some topics can still list those. */
function reportFiltered(topic: string | undefined, needsAll: boolean): void {
  const topics = topic === undefined ? 'topics on which' : `${topic}, on which`
  const message = `the broker leaves out the messages of ${topics} the user lacks Get or Sub`
  if (topic === undefined && !needsAll) printNote(`${message}`)
  else reportIncomplete(new ClientError('CLIENT_REQUEST_REFUSED', message))
}

function skip({ brokerName }: BrokerAddress, error: unknown): Page<never> {
  if (!(error instanceof ClientError)) throw error
  reportIncomplete(
    new ClientError(error.code, `cannot list the messages of ${brokerName}: ${error.message}`),
  )
  return { items: [], next: undefined }
}

/** Says that a list is empty, as far as the brokers have responded. */
export function printNothing(nothing: string): void {
  printNote(`${nothing}${isIncomplete() ? ' on the other brokers' : ''}`)
}

/** A list that a command prints. */
export interface PrintedList<Item> {
  /** Reads a page of at most `countMax` items. */
  readonly read: (
    broker: BrokerAddress,
    position: string | undefined,
    countMax: number,
  ) => Promise<Page<Item>>
  readonly print: (broker: BrokerAddress, item: Item) => Promise<void>
  /** The message for an empty list. */
  readonly nothing: string
}

/** Prints the first `count` items of a list, and how to see more. */
export async function printList<Item>(
  admin: AdminClient,
  { count, ...scope }: ListScope & { readonly count: number },
  { nothing, print, read }: PrintedList<Item>,
): Promise<void> {
  let leftCount = count
  let next: string | undefined
  const pages = brokerPages(admin, scope, (broker, position) => {
    return read(broker, position, Math.min(PAGE_COUNT, leftCount))
  })
  for await (const page of pages) {
    for (const item of page.items) await print(page.broker, item)
    leftCount -= page.items.length
    next = page.next
    if (leftCount === 0) break
  }
  if (leftCount === count) printNothing(nothing)
  else if (next !== undefined) printNote(`more follow: add --after ${next}`)
}
