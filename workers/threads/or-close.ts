import { withStoreCode } from '../../engine/file/system-failure.ts'

/** Runs a step of a store's start. If it fails, nobody else could release the store's lock. */
export async function orClose(
  store: { readonly layout: { readonly root: string }; close(): Promise<void> },
  step: () => unknown,
): Promise<void> {
  try {
    await step()
  } catch (error) {
    // The step's error is the cause of any other.
    await Promise.allSettled([store.close()])
    throw withStoreCode(error, 'open the store in', store.layout.root)
  }
}
