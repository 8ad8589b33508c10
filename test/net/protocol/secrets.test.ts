/** Mistakes in the places where people write passwords: no message repeats the password. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { AccessTables } from '../../../net/broker/access/access-tables.ts'
import { parseBrokerConfig } from '../../../net/broker/options/broker-config.ts'
import { readPlainAcl } from '../../../net/client/admin/plain-acl.ts'
import { readConfigFile } from '../../../net/protocol/properties-file.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const SECRET = 'hunter2'
const USER = `{"username":"admin","password":"${SECRET}ü"}`

/** The error of `action`, with all its causes. */
async function errorOf(action: () => unknown): Promise<string> {
  try {
    await action()
  } catch (error) {
    return inspect(error, { depth: null })
  }
  throw new Error('it did not fail')
}

test.each([
  `initAuthenticationUser=${USER.slice(0, -1)}`,
  `initAuthenticationUsr=${USER}`,
  `initAuthenticationUser:${USER}`,
  `tls.server.keyPasword=${SECRET}`,
])('--set %s', async (override) => {
  expect(await errorOf(() => parseBrokerConfig({ overrides: [override] }))).not.toContain(SECRET)
})

test.each([
  `initAuthenticationUser=${USER}`,
  `initAuthenticationUsr=${USER}`,
  `tls.server.keyPassword=${SECRET}ü`,
])('the warning about the encoding of %s', async (line) => {
  using folder = temporaryFolder('secrets')
  const path = join(folder.path, 'broker.conf')
  writeFileSync(path, line)
  const log: string[] = []
  const note = (text: string) => void log.push(text)
  await readConfigFile(path, { info: note, warn: note, error: note })
  expect(log).toEqual([expect.stringContaining('UTF-8: ***')])
})

test.each([`secretKey: ${SECRET}: x`, `secretKey: *${SECRET}`, `secretKey: "${SECRET}`])(
  'plain_acl.yml with %s',
  async (line) => {
    const text = `accounts:\n  - accessKey: a\n    ${line}\n`
    const error = await errorOf(() => readPlainAcl([{ path: 'plain_acl.yml', text }]))
    expect(error).not.toContain(SECRET)
  },
)

test('a corrupt access.json', async () => {
  using folder = temporaryFolder('secrets')
  writeFileSync(join(folder.path, 'access.json'), `{"users":[{"name":"a","password" "${SECRET}"}]}`)
  expect(await errorOf(() => new AccessTables(folder.path))).not.toContain(SECRET)
})
