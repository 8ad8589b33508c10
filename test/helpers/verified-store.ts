import { verifyStore } from '../../workers/recovery/verify-store.ts'

/** What `agena store verify --all` objects to in a store that was closed in order. */
export async function faultsOf(directory: string): Promise<unknown[]> {
  const found = await verifyStore(directory, { all: true })
  return [
    ...found.segments.flatMap(({ damages }) => damages),
    ...found.damagedQueues,
    ...found.indexFiles.filter(({ damageCount }) => damageCount > 0),
    ...found.streamFaults,
    found.lostEnd,
    found.startError,
    found.areQueuesVerified ? undefined : 'the queues were not verified',
  ].filter((fault) => fault !== undefined)
}
