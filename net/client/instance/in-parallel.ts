/** Requests at the same time, so that a large cluster answers soon and nobody is flooded. */
const CALLS_MAX = 32
const CHANGES_MAX = 64

/** Calls `work` for each item, several at the same time, and returns the results in order. */
export async function inParallel<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  let next = 0
  const workOn = async (): Promise<void> => {
    while (next < items.length) {
      const index = next
      next += 1
      results[index] = await work(items[index]!)
    }
  }
  await Promise.all(Array.from({ length: Math.min(CALLS_MAX, items.length) }, workOn))
  return results
}

/**
 * For changes, which then share the broker's flushes. Yields the results in order, round by round.
 * @throws the first failure of a round, after the results of its other items
 */
export async function* inRounds<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): AsyncGenerator<readonly [item: T, result: R], void, undefined> {
  for (let first = 0; first < items.length; first += CHANGES_MAX) {
    const round = items.slice(first, first + CHANGES_MAX)
    const results = await Promise.allSettled(round.map(work))
    for (const [at, result] of results.entries()) {
      if (result.status === 'fulfilled') yield [round[at]!, result.value]
    }
    const failure = results.find((result) => result.status === 'rejected')
    if (failure !== undefined) throw failure.reason
  }
}

/**
 * Does the same as {@link inParallel} for brokers that all know the answer, or most of it: leaves
 * out those that fail.
 * @throws the first failure when all fail
 */
export async function answersOfAny<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const failures: unknown[] = []
  const answers = await inParallel(items, async (item) => {
    try {
      return [await work(item)]
    } catch (error) {
      failures.push(error)
      return []
    }
  })
  if (failures.length > 0 && failures.length === items.length) throw failures[0]
  return answers.flat(1) as readonly R[]
}
