/**
 * Goal: a user of the console sees only the messages that it may read, and only while it exists.
 * Method: a browser in each language, against a broker that enforces access control.
 */
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { encodeProperties } from '../../../engine/format/properties-codec.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { Producer, PushConsumer } from '../../../net/client/index.ts'
import { ConsoleServer } from '../../../net/console/console-server.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { runAgena } from '../../helpers/agena-process.ts'
import { CHROMIUM_MISSING, startBrowser } from '../../helpers/chromium.ts'
import { newName } from '../../helpers/running-standalone.ts'
import { ROOT, SecuredBroker } from '../../helpers/secured-broker.ts'
import { LOCALES, Operator, WAIT } from './operator.ts'

const TOPICS = ['Public', 'Secret']
const READER = ['Allow Get Cluster:DefaultCluster', 'Allow Get,Sub Topic:Public']
const release = Promise.withResolvers<'success'>()

let browser: Browser
let broker: SecuredBroker
let console: ConsoleServer
let admin: AdminClient
let consumer: PushConsumer

const address = () => broker.running.server.brokerAddress

async function signedIn(locale: string, place: string, name: string): Promise<Operator> {
  const user = await Operator.start(browser, console.port, locale)
  await user.open(place)
  await user.signIn(name, `${name}-password`)
  return user
}

async function newUser(...policies: readonly string[]): Promise<string> {
  const name = newName('user')
  await broker.user(name, ...policies)
  return name
}

/** Each topic gets a scheduled message, a transaction, a retry, and a message in a listener. */
async function fill(): Promise<void> {
  const nameServers = [broker.running.server.nameServerAddress]
  const options = { nameServers, logger: silentLogger, credentials: ROOT }
  admin = new AdminClient(options)
  await using producer = await Producer.start({ ...options, group: 'shop' })
  for (const topic of TOPICS) {
    await broker.root.createTopic(topic)
    const message = (kind: string) => ({ topic, body: kind, keys: `${topic}-${kind}` })
    await producer.send({ ...message('timer'), delayMs: 3_600_000 })
    for (const kind of ['retry', 'stuck']) await producer.send(message(kind))
    const half = { TRAN_MSG: 'true', PGROUP: 'shop', UNIQ_KEY: topic, KEYS: `${topic}-half` }
    const i = encodeProperties(new Map(Object.entries(half))).toString()
    await broker.root.send(topic, 'half', { f: 4, i })
  }
  consumer = await PushConsumer.start({
    ...options,
    group: 'billing',
    subscriptions: { Public: '*', Secret: '*' },
    consumeFrom: 'first',
    onMessage: async ([message]) => (String(message!.body) === 'retry' ? 'later' : release.promise),
  })
}

describe.skipIf(CHROMIUM_MISSING !== '')(`the users of the console${CHROMIUM_MISSING}`, () => {
  beforeAll(async () => {
    browser = await startBrowser()
    broker = await SecuredBroker.start({ store: { delayLevels: '1h 1h 1h 1h' } })
    const nameServers = [broker.running.server.nameServerAddress]
    const place = { host: '127.0.0.1', port: 0, lateMs: 300 }
    console = await ConsoleServer.start({ nameServers, logger: silentLogger, ...place })
    await fill()
  })
  afterAll(async () => {
    release.resolve('success')
    await browser?.close()
    await Promise.all([consumer?.close(), admin?.close(), console?.close()])
    await broker?.[Symbol.asyncDispose]()
  })

  it('lets no command take a filtered list for the whole one', async () => {
    const name = await newUser('Allow Get,Update Cluster:DefaultCluster', 'Allow Sub Topic:Public')
    const env = { AGENA_ACCESS_KEY: name, AGENA_SECRET_KEY: `${name}-password` }
    for (const [words, exitCode, isFiltered] of [
      ['timer list --topic Public', 0, false],
      ['timer list', 0, true],
      ['timer list --topic Secret', 1, true],
      ['timer cancel --all --topic Secret', 1, true],
      ['transaction list --topic Secret', 1, true],
    ] as const) {
      const place = ['-n', broker.running.server.nameServerAddress]
      const end = await runAgena([...words.split(' '), ...place], { env })
      const outcome = [end.exitCode, end.stderr.includes('lacks Get or Sub')]
      expect(outcome, `${words}: ${end.stderr}`).toEqual([exitCode, isFiltered])
    }
  })

  describe.each(LOCALES)('in %s', (locale) => {
    testReaders(locale)
    testSessions(locale)
  })
})

function testReaders(locale: string): void {
  it('lists pending messages and listener calls only of readable topics', async () => {
    const { clientId } = (await admin.groups.connections('billing'))!.connectionSet[0]!
    const reader = await newUser(...READER, 'Allow Get Group:billing')
    for (const [name, topics] of [
      ['root', TOPICS],
      [reader, ['Public']],
    ] as const) {
      await using user = await signedIn(locale, '/pending', name)
      const keys = async () =>
        (await user.page.locator('main').innerText()).match(/(Public|Secret)-[a-z]+/g)?.sort()
      const keysOf = (...kinds: string[]) =>
        topics.flatMap((topic) => kinds.map((kind) => `${topic}-${kind}`))
      await expect.poll(keys, WAIT).toEqual(keysOf('half', 'retry', 'timer'))
      const note = user.page.getByText(user.say('Topics that you may not read are left out.'))
      expect(await note.count()).toBe(name === reader ? 1 : 0)
      await user.open(`/groups/billing?client=${encodeURIComponent(clientId)}&threads`)
      await expect.poll(keys, WAIT).toEqual(keysOf('stuck'))
    }
  })

  it('creates a reader that can sign in and read, and whose overview ends', async () => {
    const name = newName('reader')
    await using root = await signedIn(locale, '/access', 'root')
    await root.page.getByLabel(root.say('Name'), { exact: true }).fill(name)
    await root.page.getByLabel(root.say('Password')).fill(`${name}-password`)
    await root.page.getByLabel(root.say('May read this topic')).fill('Public')
    await root.button('Create').click()
    const section = root.page.locator('.user', { hasText: name })
    await section.getByText('Group:TOOLS_CONSUMER').waitFor()

    await using user = await signedIn(locale, '/topics/Public', name)
    await user.shown('Public-stuck')
    await user.page.locator('#search').fill('10.0.0.7 failed Public-stuck')
    await user.shown('messages with this key, in all topics')
    await user.page.keyboard.press('Escape')
    await user.open('/messages?topic=Secret')
    await user.shown('may not Get to Topic:Secret')
    await section.getByLabel(root.say('Topic'), { exact: true }).fill('Secret')
    await section.getByRole('button', { name: root.say('Allow reading this topic') }).click()
    await section.getByText('Topic:Secret').waitFor()
    await user.page.reload()
    await user.shown('Secret-stuck')
    await user.open('/')
    await user.shown('no permission')
    expect(await user.page.locator('h1').textContent()).not.toContain('…')
  })

  it('keeps the rate limit of a topic that a user deletes who may not lift it', async () => {
    const topic = newName('Limited')
    await broker.root.createTopic(topic)
    const limit = { resource: `Topic:${topic}`, direction: 'send', messagesPerSecond: 5 } as const
    await admin.rateLimits.save(address(), limit)
    const tenant = await newUser(...READER, `Allow Get,Delete Topic:${topic}`)
    for (const [name, count] of [
      [tenant, 1],
      ['root', 0],
    ] as const) {
      await broker.root.createTopic(topic)
      await using user = await signedIn(locale, `/topics/${topic}`, name)
      await user.page.getByText(user.say('Delete {name}', { name: topic })).click()
      await user.page.getByPlaceholder(topic).fill(topic)
      await user.button('Delete').click()
      await user.page.waitForURL('**/topics')
      expect(await admin.rateLimits.list(address())).toHaveLength(count)
    }
  })
}

function testSessions(locale: string): void {
  const remove = (username: string) => admin.access.deleteUser(address(), username)
  const setPassword = (username: string, password: string) =>
    broker.root.demand(RequestCode.AUTH_UPDATE_USER, { username }, { password })

  it.each([
    ['deletion', (name: string) => remove(name)],
    ['new password', (name: string) => setPassword(name, 'other')],
    ['sign-out', (_: string, user: Operator) => user.button('Sign out').click()],
  ])('ends a session in every tab at a %s', async (_, end) => {
    const name = await newUser(...READER)
    await using user = await signedIn(locale, '/', name)
    const other = await user.newTab()
    await other.open('/')
    await other.page.locator('.verdict').waitFor()
    await end(name, user)
    const forms = () => Promise.all([user, other].map((tab) => tab.button('Sign in').count()))
    await expect.poll(forms, WAIT).toEqual([1, 1])
  })

  it('revives no cookie for an equal user or password, even if no page was open', async () => {
    const renewals = [
      (name: string) => remove(name).then(() => broker.user(name, ...READER)),
      (name: string) => setPassword(name, 'x').then(() => setPassword(name, `${name}-password`)),
    ]
    for (const renew of renewals) {
      const name = await newUser(...READER)
      await using user = await signedIn(locale, '/groups', name)
      await user.page.goto('about:blank')
      await renew(name)
      await user.open('/groups')
      await expect.poll(() => user.button('Sign in').count(), WAIT).toBe(1)
      await user.signIn(name, `${name}-password`)
    }
  })
}
