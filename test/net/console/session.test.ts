/** When a session ends in a cluster of two brokers. */
import { expect, test } from 'vitest'
import { ClientError } from '../../../net/client/admin/index.ts'
import { Session } from '../../../net/console/session.ts'
import type { Workspace } from '../../../net/console/workspace.ts'
import { CREDENTIALS_ID_ROW } from '../../../net/protocol/access.ts'

const AUTHENTICATION_FAILED = 'there is no user ann'

/** @param states by broker: the id of the user's credentials, or why the broker tells none */
async function signIn(states: Record<string, string>) {
  const runtime = async ({ brokerName }: { brokerName: string }) => {
    const state = states[brokerName]!
    if (state === 'hangs') await new Promise(() => undefined)
    if (state === 'down') throw new ClientError('CLIENT_TIMEOUT', 'no response')
    if (state === 'no user') throw new ClientError('CLIENT_REQUEST_REFUSED', AUTHENTICATION_FAILED)
    return new Map([[CREDENTIALS_ID_ROW, state]])
  }
  const masters = async () => Object.keys(states).map((brokerName) => ({ brokerName }))
  const workspace = { admin: { masters, brokers: { runtime } }, close: async () => undefined }
  const session = new Session(workspace as unknown as Workspace)
  await session.authenticate()
  return async (changes: Record<string, string>) => {
    Object.assign(states, changes)
    await session.verify()
    return session.hasEnded
  }
}

test.each([
  ['the only broker with its user is down', 'no user', { a: 'down' }, false],
  ['a broker hangs', 'second', { a: 'hangs' }, false],
  ['its user is deleted', 'second', { a: 'no user', b: 'no user' }, true],
  ['its user is created anew while a broker is down', 'second', { a: 'down', b: 'third' }, true],
])('whether a session ends when %s', async (_, b, changes, ends) => {
  const hasEndedAfter = await signIn({ a: 'first', b })
  expect(await hasEndedAfter(changes)).toBe(ends)
})

test('a sign-in fails when no broker knows the user', async () => {
  await expect(signIn({ a: 'no user', b: 'down' })).rejects.toThrow(AUTHENTICATION_FAILED)
})
