/**
 * Goal: a wrapped listener consumes each message once, and no message is lost on the way.
 * Method: the listener is called as consumers call it, with each kind of result and of failure.
 */
import { beforeEach, describe, expect, test, vi } from 'vitest'
import {
  type ClaimStore,
  type ConsumeResult,
  type IdempotentOptions,
  idempotent,
  type MessageListener,
  memoryStore,
  type ReceivedMessage,
  type TransactionStore,
} from '../../../../net/client/index.ts'
import { useGlobalTimers } from '../../../helpers/product-timers.ts'
import { TestClock } from '../../../helpers/test-clock.ts'
import { deliver, newContext, received } from './listener-calls.ts'

const CLAIM_MS = 60_000

/** The ids of each call of the listener. */
let calls: string[][]
/** Results of the next calls; `'success'` after them. */
let results: (ConsumeResult | Error)[]
let warnings: string[]
const logger = {
  info: () => undefined,
  warn: (text: string) => warnings.push(text),
  error: (text: string) => warnings.push(text),
}

beforeEach(() => {
  calls = []
  results = []
  warnings = []
})

const listener: MessageListener = async (messages) => {
  calls.push(messages.map(({ messageId }) => messageId))
  const result = results.length === 0 ? 'success' : results.shift()!
  if (result instanceof Error) throw result
  return result
}

/** Keys of committed transactions. A transaction is the list of its keys. */
class FakeDatabase implements TransactionStore<string[]> {
  readonly #committed = new Set<string>()
  commitFailure: Error | undefined

  async transaction<T>(work: (transaction: string[]) => Promise<T>): Promise<T> {
    const keys: string[] = []
    const result = await work(keys)
    if (this.commitFailure !== undefined) throw this.commitFailure
    for (const key of keys) this.#committed.add(key)
    return result
  }

  async insert(transaction: string[], key: string): Promise<boolean> {
    if (this.#committed.has(key)) return false
    transaction.push(key)
    return true
  }
}

describe.each([
  ['claims', () => idempotent(listener, { store: memoryStore() })],
  ['transactions', () => idempotent(listener, { store: new FakeDatabase() })],
])('with a store of %s', (_, wrap) => {
  test('a message that comes again does not reach the listener', async () => {
    const wrapped = wrap()
    expect(await deliver(wrapped, 'a')).toBe('success')
    expect(await deliver(wrapped, 'a')).toBe('success')
    expect(calls).toEqual([['a']])
  })

  test('a batch reaches the listener without the messages that are done', async () => {
    const wrapped = wrap()
    await deliver(wrapped, 'b')
    expect(await deliver(wrapped, 'c', 'b', 'a', 'c')).toBe('success')
    expect(calls).toEqual([['b'], ['c', 'a']])
  })

  test.each<[string, ConsumeResult | Error]>([
    ['puts them off', 'later'],
    ['returns nothing', undefined as never],
    ['throws', new Error('on purpose')],
  ])('all messages of a batch come again when the listener %s', async (_case, result) => {
    const wrapped = wrap()
    results = [result]
    const first = deliver(wrapped, 'a', 'b')
    if (result instanceof Error) await expect(first).rejects.toBe(result)
    else expect(await first).toBe(result)
    expect(await deliver(wrapped, 'a', 'b')).toBe('success')
    expect(calls).toEqual([
      ['a', 'b'],
      ['a', 'b'],
    ])
  })

  test('only the messages that the listener has failed come again', async () => {
    const wrapped = wrap()
    results = [{ failed: [received('b')] }]
    expect(await deliver(wrapped, 'a', 'b', 'c')).toMatchObject({ failed: [{ messageId: 'b' }] })
    calls = []
    results = [{ failed: [] }]
    await deliver(wrapped, 'a', 'b', 'c')
    await deliver(wrapped, 'a', 'b', 'c')
    expect(calls).toEqual([['b']])
  })

  test.each<ConsumeResult>(['commit', 'rollback'])('refuses the result %s', async (result) => {
    const wrapped = wrap()
    results = [result]
    await expect(deliver(wrapped, 'a')).rejects.toThrow('cannot commit by itself')
    expect(await deliver(wrapped, 'a')).toBe('success')
    expect(calls).toEqual([['a'], ['a']])
  })

  test('refuses a listener without autoCommit, whose messages may be rolled back', async () => {
    const context = { ...newContext(), autoCommit: false }
    await expect(wrap()([received('a')], context)).rejects.toThrow('cannot commit by itself')
  })
})

describe.each<[string, () => ClaimStore | TransactionStore<unknown>]>([
  ['claims', () => memoryStore()],
  ['transactions', () => new FakeDatabase()],
])('the default key, with a store of %s', (_, open) => {
  test('tells messages apart that have one id in two topics, also at the same time', async () => {
    const wrapped = idempotent<unknown>(listener, { store: open() })
    const deliverBoth = () =>
      Promise.all(['T', 'U'].map((topic) => wrapped([received('a', { topic })], newContext())))
    expect([await deliverBoth(), await deliverBoth()].flat()).toEqual(Array(4).fill('success'))
    expect(calls).toEqual([['a'], ['a']])
  })

  test('skips a message whose id was stored without its topic', async () => {
    const store = open()
    const released = idempotent<unknown>(listener, { store, key: ({ messageId }) => messageId })
    await deliver(released, 'a', 'b')
    await deliver(idempotent<unknown>(listener, { store }), 'a', 'c')
    await deliver(idempotent<unknown>(listener, { store, legacyKeys: false }), 'b', 'c')
    expect(calls).toEqual([['a', 'b'], ['c'], ['b']])
  })
})

describe('the key', () => {
  const keysOf = async (
    key: IdempotentOptions['key'],
    messages: readonly ReceivedMessage[],
  ): Promise<number> => {
    const wrapped = idempotent(listener, { store: memoryStore(), key })
    for (const message of messages) await wrapped([message], newContext())
    return calls.length
  }

  test('messageKey recognizes a message that was sent anew, in its topic only', async () => {
    const keys = ['order 17']
    const [first, again] = [received('a', { keys }), received('b', { keys })]
    const elsewhere = received('c', { keys, topic: 'U' })
    expect(await keysOf('messageKey', [first, again, elsewhere])).toBe(2)
  })

  test('a function chooses it', async () => {
    expect(
      await keysOf(
        ({ messageId }) => messageId[0]!,
        ['a1', 'a2', 'b1'].map((id) => received(id)),
      ),
    ).toBe(2)
  })

  test('messageId is the same for a retried message without a unique id', async () => {
    const first = received('AB01', { properties: new Map() })
    const retried = received('CD02', { properties: new Map([['ORIGIN_MESSAGE_ID', 'AB01']]) })
    expect(await keysOf('messageId', [first, retried])).toBe(1)
  })

  test.each<[string, IdempotentOptions['key']]>([
    ['messageKey', 'messageKey'],
    ['an empty text', () => ''],
    ['no text', () => undefined as never],
  ])('a message without a key fails and stays: %s', async (_, key) => {
    await expect(keysOf(key, [received('a')])).rejects.toMatchObject({
      code: 'CLIENT_OPTION_INVALID',
      message: expect.stringContaining('for message a'),
    })
    expect(calls).toEqual([])
  })
})

describe('two members with the same message', () => {
  test('the second gets it later, with all of its batch, and does not work', async () => {
    const store = memoryStore()
    const end = Promise.withResolvers<ConsumeResult>()
    const slow = idempotent(() => end.promise, { store })
    const other = idempotent(listener, { store })
    const working = deliver(slow, 'b')
    expect(await deliver(other, 'a', 'b')).toBe('later')
    expect(calls).toEqual([])
    end.resolve('success')
    expect(await working).toBe('success')
    expect(await deliver(other, 'a', 'b')).toBe('success')
    expect(calls).toEqual([['a']])
  })

  test('a claim lasts as long as the listener works', async () => {
    using clock = new TestClock()
    const store = memoryStore()
    const end = Promise.withResolvers<ConsumeResult>()
    const working = deliver(
      idempotent(() => end.promise, { store, claimMs: CLAIM_MS }),
      'a',
    )
    const other = idempotent(listener, { store })
    for (let step = 0; step < 8; step += 1) {
      expect(await deliver(other, 'a')).toBe('later')
      await clock.skip(0.4 * CLAIM_MS)
    }
    end.resolve('later')
    await working
    expect(await deliver(other, 'a')).toBe('success')
  })

  test('a listener that hangs gives up its claim and its timer after the time limit', async () => {
    using clock = new TestClock()
    using started = vi.spyOn(globalThis, 'setInterval')
    using stopped = vi.spyOn(globalThis, 'clearInterval')
    using _product = useGlobalTimers()
    const store = memoryStore()
    const hanging = idempotent(() => new Promise(() => undefined), {
      store,
      claimMs: CLAIM_MS,
      consumeTimeoutMs: CLAIM_MS,
    })
    void deliver(hanging, 'a')
    const other = idempotent(listener, { store })
    for (let step = 0; step < 4; step += 1) {
      expect(await deliver(other, 'a')).toBe('later')
      await clock.skip(0.4 * CLAIM_MS)
    }
    await clock.skip(0.4 * CLAIM_MS)
    expect(await deliver(other, 'a')).toBe('success')
    expect(stopped.mock.calls.flat()).toContain(started.mock.results[0]!.value)
  })
})

describe('a store that is away', () => {
  const away = new Error('connection refused')

  test('before the work: the listener is not called, and the messages come again', async () => {
    const memory = memoryStore()
    let isAway = true
    const store: ClaimStore = {
      claim: async (key, claim) => {
        if (isAway && key === 'b') throw away
        return memory.claim(key, claim)
      },
      settle: (key, owner, isDone) => memory.settle(key, owner, isDone),
    }
    const wrapped = idempotent(listener, { store, logger })
    await expect(deliver(wrapped, 'a', 'b')).rejects.toBe(away)
    expect(calls).toEqual([])
    isAway = false
    expect(await deliver(wrapped, 'a', 'b')).toBe('success')
  })

  test('after the work: the messages count as consumed, and the log names them', async () => {
    const store: ClaimStore = {
      claim: async () => 'claimed',
      settle: async () => Promise.reject(away),
    }
    expect(await deliver(idempotent(listener, { store, logger, legacyKeys: false }), 'a')).toBe(
      'success',
    )
    expect(warnings).toEqual(['idempotence: cannot mark as done T a: connection refused'])
  })

  test('at the commit of a transaction: the messages come again', async () => {
    const store = new FakeDatabase()
    const wrapped = idempotent(listener, { store })
    store.commitFailure = away
    await expect(deliver(wrapped, 'a')).rejects.toBe(away)
    store.commitFailure = undefined
    expect(await deliver(wrapped, 'a')).toBe('success')
    expect(calls).toEqual([['a'], ['a']])
  })
})

test.each<[string, object]>([
  ['store', { store: {} }],
  ['store', { store: null }],
  ['key', { key: 'body' }],
  ['key', { key: 'toString' }],
  ['legacyKeys', { legacyKeys: 'no' }],
  ['claimMs', { claimMs: 1 }],
  ['consumeTimeoutMs', { consumeTimeoutMs: 0 }],
])('refuses a wrong option %s', (name, options) => {
  expect(() => idempotent(listener, { store: memoryStore(), ...options })).toThrow(
    `option ${name} `,
  )
})
