import { inParallel } from '../../client/instance/in-parallel.ts'
import type { AdminContext } from './subcommand.ts'

/**
 * Calls `work` for each item, several at the same time. Reports failures and leaves them out, so
 * that one server that does not answer hides nothing else.
 */
export async function withoutFailures<T, R>(
  items: readonly T[],
  { report }: AdminContext,
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results = await inParallel(items, async (item) => {
    try {
      return [await work(item)]
    } catch (error) {
      report(error)
      return []
    }
  })
  return results.flat(1) as readonly R[]
}
