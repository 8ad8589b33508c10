/** What a console refuses, and who may use it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { silentLogger } from '../../../net/client/index.ts'
import { ConsoleServer } from '../../../net/console/console-server.ts'
import { startStandalone } from '../../../net/standalone/index.ts'
import { TestClock } from '../../helpers/test-clock.ts'
import { ConsoleShop } from './console-shop.ts'

const ACTION = { method: 'POST', headers: { 'x-agena-action': '1' } }
const ROOT = { username: 'root', password: 'secret of root' }
/** An address for documentation, which no machine has. */
const ELSEWHERE = '192.0.2.1'

describe('a console', () => {
  let shop: ConsoleShop
  beforeAll(async () => {
    shop = await ConsoleShop.open()
  })
  afterAll(() => shop?.[Symbol.asyncDispose]())

  it('changes nothing when it is read-only, and nothing for pages of other sites', async () => {
    const nameServers = [shop.server.nameServerAddress]
    const place = { nameServers, host: '127.0.0.1', port: 0, logger: silentLogger }
    await using console = await ConsoleServer.start({ ...place, isReadOnly: true })
    const move = { ...ACTION, body: '{"group":"g","moves":[]}' }
    const refused = await fetch(`http://127.0.0.1:${console.port}/api/do/move`, move)
    expect([refused.status, await refused.text()]).toEqual([
      403,
      expect.stringContaining('read-only'),
    ])
    const foreign = await shop.get('/api/do/move', { method: 'POST', body: move.body })
    expect(foreign.status).toBe(403)
  })

  it('sends a test message only to an existing topic, and only where it may write', async () => {
    const { queue } = await shop.producer.send({ topic: 'Tests', body: 'first' })
    const post = (input: object) => ({ ...ACTION, body: JSON.stringify({ body: 'x', ...input }) })
    const send = (input: object) => shop.get('/api/do/send', post(input))
    const nameServers = [shop.server.nameServerAddress]
    const place = { nameServers, host: '127.0.0.1', port: 0, logger: silentLogger }
    await using readOnly = await ConsoleServer.start({ ...place, isReadOnly: true })
    const responses = [
      await fetch(`http://127.0.0.1:${readOnly.port}/api/do/send`, post({ topic: 'Tests' })),
      await shop.get('/api/do/send', { method: 'POST', body: post({ topic: 'Tests' }).body }),
      await send({ topic: 'Misspelled' }),
      await send({ topic: 'Tests', body: '' }),
      await send({ topic: 'Tests' }),
    ]
    expect(responses.map(({ status }) => status)).toEqual([403, 403, 404, 400, 200])
    const topic = JSON.parse((await shop.get(`/api/topics/${queue.topic}`)).body)
    expect(topic).toMatchObject({ messageCount: 2 })
  })

  it('explains input that it cannot use', async () => {
    const answers = await Promise.all([
      shop.get('/api/do/move', { ...ACTION, body: '{"group":"g","moves":[{"topic":"T"}]}' }),
      shop.get('/api/do/toString', { ...ACTION, body: '{}' }),
      shop.get('/api/topics/Nowhere'),
      shop.get('/api/message?topic=T&at=nowhere'),
      shop.get('/assets/%2e%2e/package.json'),
    ])
    expect(answers.map(({ status }) => status)).toEqual([400, 404, 404, 400, 404])
    expect(answers[0]?.body).toContain('brokerName is missing')
  })

  it('does not start where everybody could change the cluster', async () => {
    const nameServers = [shop.server.nameServerAddress]
    const options = { nameServers, host: ELSEWHERE, port: 0, logger: silentLogger }
    const start = ConsoleServer.start(options)
    await expect(start).rejects.toMatchObject({ code: 'CONSOLE_EXPOSED' })
    const credentials = { accessKey: 'root', secretKey: 'x' }
    const asRoot = ConsoleServer.start({ ...options, credentials })
    await expect(asRoot).rejects.toThrow('as root')
  })

  it('lets users of the brokers sign in, and shows nothing to others', async () => {
    using clock = new TestClock()
    await using server = await startStandalone({
      temporary: true,
      overrides: ['accessControl=enforce', `initAuthenticationUser=${JSON.stringify(ROOT)}`],
    })
    const nameServers = [server.nameServerAddress]
    const place = { host: '127.0.0.1', port: 0, logger: silentLogger }
    await using console = await ConsoleServer.start({ nameServers, ...place })
    const url = `http://127.0.0.1:${console.port}`
    const signIn = (password: string) => {
      const body = JSON.stringify({ name: ROOT.username, password })
      return fetch(`${url}/api/sign-in`, { ...ACTION, body })
    }
    expect(await (await fetch(`${url}/api/about`)).json()).toMatchObject({ needsUser: true })
    expect((await fetch(`${url}/api/settings`)).status).toBe(401)
    expect((await clock.hurry(signIn('guessed'), 1000)).status).toBe(403)

    const signed = await signIn(ROOT.password)
    const cookie = signed.headers.get('set-cookie') ?? ''
    expect(cookie).toMatch(/^agena_\d+=\S{40,}; HttpOnly; SameSite=Strict/)
    const headers = { cookie: cookie.replace(/;.*/, '') }
    const settings = await (await fetch(`${url}/api/settings`, { headers })).text()
    expect(settings).toContain('"name":"brokerName"')
    expect(settings).not.toContain(ROOT.password)

    await fetch(`${url}/api/sign-out`, { ...ACTION, headers: { ...ACTION.headers, ...headers } })
    expect((await fetch(`${url}/api/settings`, { headers })).status).toBe(401)
  })
})
