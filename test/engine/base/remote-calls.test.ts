import { expect, test } from 'vitest'
import { AgenaError, StoreError } from '../../../engine/base/errors.ts'
import { RemoteCalls, type RemoteCallsOptions } from '../../../engine/base/remote-calls.ts'

interface Service {
  run(value?: unknown): Promise<unknown>
}

function connect(
  run: (value: unknown) => unknown,
  options: Pick<RemoteCallsOptions, 'errorClass'> = {},
): RemoteCalls<Service> {
  const side = (other: () => RemoteCalls<Service>): RemoteCalls<Service> =>
    new RemoteCalls({
      ...options,
      otherCode: 'OTHER',
      send: (message) => {
        const copy = structuredClone(message)
        queueMicrotask(() => other().receive(copy))
      },
    })
  const caller: RemoteCalls<Service> = side(() => callee)
  const callee: RemoteCalls<Service> = side(() => caller)
  callee.offer({ run })
  return caller
}

test('each call gets its own result', async () => {
  const calls = connect((value) => [value])
  const results = Promise.all([calls.remote.run(1), calls.remote.run(2)])
  expect(calls.isIdle).toBe(false)
  expect(await calls.settled()).toHaveLength(2)
  expect(calls.isIdle).toBe(true)
  expect(await results).toEqual([[1], [2]])
})

test('a failure keeps its code, its causes and its response code', async () => {
  const error = new AgenaError('OWN', 'outer', { cause: new Error('inner') })
  const calls = connect(() => Promise.reject(Object.assign(error, { responseCode: 17 })))
  const expected = { name: 'AgenaError', code: 'OWN', message: 'outer: inner', responseCode: 17 }
  await expect(calls.remote.run()).rejects.toMatchObject(expected)
})

test.each([
  [new StoreError('STORE_CLOSED', 'no'), 'STORE_CLOSED'],
  [new AgenaError('OWN', 'no'), 'OTHER'],
  [new Error('no'), 'OTHER'],
])('only errors of the given class keep their codes: %s', async (error, code) => {
  const calls = connect(() => Promise.reject(error), { errorClass: StoreError })
  await expect(calls.remote.run()).rejects.toMatchObject({ name: 'StoreError', code })
})

test('an argument that cannot be sent leaves no call in progress', () => {
  const calls = connect(() => 1)
  expect(() => calls.remote.run(() => 1)).toThrow('could not be cloned')
  expect(calls.isIdle).toBe(true)
})

test('the first reason of the end rejects pending and later calls', async () => {
  const calls = connect(() => 1)
  const pending = calls.remote.run()
  calls.end(new Error('first'))
  calls.end(new Error('second'))
  await expect(pending).rejects.toThrow('first')
  await expect(calls.remote.run()).rejects.toThrow('first')
})
