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
 * For changes, which then share flushes: asks each broker about each item, round by round. Yields
 * the items in order, each with the answers of the brokers that did not fail.
 * @throws the first failure of a round, after all its answers
 */
export async function* inRounds<T, B, R>(
  items: readonly T[],
  brokers: readonly B[],
  ask: (item: T, broker: B) => Promise<R>,
): AsyncGenerator<readonly [item: T, answers: ReadonlyMap<B, R>], void, undefined> {
  const failures: unknown[] = []
  const askAll = async (item: T) => {
    const answers = new Map<B, R>()
    await inParallel(brokers, (broker) =>
      ask(item, broker).then(
        (answer) => answers.set(broker, answer),
        (error: unknown) => failures.push(error),
      ),
    )
    return [item, answers] as const
  }
  for (let first = 0; first < items.length; first += CHANGES_MAX) {
    yield* await Promise.all(items.slice(first, first + CHANGES_MAX).map(askAll))
    if (failures.length > 0) throw failures[0]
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
