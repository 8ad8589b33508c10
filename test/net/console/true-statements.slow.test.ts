/**
 * Goal: the console says only what is true, and shows it in a readable form.
 * Method: a browser in each language, against a broker with real producers and consumers.
 */
import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { promisify } from 'node:util'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { silentLogger } from '../../../engine/base/logger.ts'
import { AdminClient } from '../../../net/client/admin/index.ts'
import { type MessageListener, Producer, PushConsumer } from '../../../net/client/index.ts'
import { ConsoleServer } from '../../../net/console/console-server.ts'
import { BrokerPair } from '../../helpers/broker-pair.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { CHROMIUM_MISSING, startBrowser } from '../../helpers/chromium.ts'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { sendHalf } from '../../helpers/transactions.ts'
import { LOCALES, Operator, WAIT } from './operator.ts'

const PHONE = { width: 390, height: 800 }

let browser: Browser
let running: RunningStandalone
let console: ConsoleServer
let admin: AdminClient
let producer: Producer
let user: Operator
let locale: string
let stuck: AsyncDisposable

const clientOptions = () => ({
  nameServers: [running.server.nameServerAddress],
  logger: silentLogger,
})

async function agena(words: string): Promise<void> {
  const end = await callAgena([...words.split(' '), '-n', running.server.nameServerAddress])
  expect(end.exitCode, end.stderr).toBe(0)
}

async function newTopic(prefix = 'Orders', count = 1): Promise<string> {
  const topic = newName(prefix)
  await agena(
    `admin updateTopic -b ${running.server.brokerAddress} -t ${topic} -r ${count} -w ${count}`,
  )
  return topic
}

function consume(
  group: string,
  topic: string,
  filter: string,
  onMessage: MessageListener,
  more = {},
) {
  const subscriptions = { [topic]: filter }
  const options = { group, subscriptions, consumeFrom: 'first', onMessage, ...more } as const
  return PushConsumer.start({ ...clientOptions(), ...options })
}

/** Runs a consumer until it has committed all messages. */
async function consumeAll(group: string, topic: string, filter: string, isGood = true, more = {}) {
  await using _ = await consume(group, topic, filter, async () => (isGood ? 'success' : 'later'), {
    persistIntervalMs: 1_000,
    ...more,
  })
  const offsets = async () =>
    (await admin.groups.progress(group, topic)).queues.map(
      ({ brokerOffset, consumerOffset }) => brokerOffset - consumerOffset,
    )
  await expect.poll(offsets, WAIT).toEqual([0])
}

/** A listener that hangs on one retry, and completes other messages. */
async function startStuckRetry(): Promise<AsyncDisposable> {
  const topic = await newTopic()
  const release = Promise.withResolvers<'success'>()
  await producer.send({ topic, body: 'poison' })
  const consumer = await consume('stuck', topic, '*', async ([message], context) => {
    if (String(message!.body) !== 'poison') return 'success'
    context.delayLevel = 1
    return message!.reconsumeTimes === 0 ? 'later' : release.promise
  })
  const sending = setInterval(() => void producer.send({ topic, body: 'fine' }), 1_000)
  return {
    async [Symbol.asyncDispose]() {
      clearInterval(sending)
      release.resolve('success')
      await consumer.close()
    },
  }
}

describe.skipIf(CHROMIUM_MISSING !== '')(`the statements of the console${CHROMIUM_MISSING}`, () => {
  beforeAll(async () => {
    browser = await startBrowser()
    const store = { delayLevels: '1s 1h 1h 1h' }
    running = await RunningStandalone.start({ brokerName: 'broker-a', store })
    const place = { host: '127.0.0.1', port: 0, lateMs: 300 }
    console = await ConsoleServer.start({ ...clientOptions(), ...place })
    admin = new AdminClient(clientOptions())
    producer = await Producer.start({ ...clientOptions(), group: 'shop' })
    stuck = await startStuckRetry()
  })
  afterAll(async () => {
    await browser?.close()
    await stuck?.[Symbol.asyncDispose]()
    await Promise.all([producer?.close(), admin?.close(), console?.close()])
    await running?.[Symbol.asyncDispose]()
  })

  describe.each(LOCALES)('in %s', (language) => {
    beforeEach(async () => {
      locale = language
      user = await Operator.start(browser, console.port, locale, { timezoneId: 'Asia/Shanghai' })
    })
    afterEach(() => user[Symbol.asyncDispose]())

    testSearch()
    testResets()
    testTimeline()
    testLists()
    testFields()
    testNarrowScreens()

    it('calls no listener stalled that hangs on one retry', async () => {
      await user.open('/groups/stuck')
      const cause = user.say('the listener on {name} is stuck on one message', {
        name: '127.0.0.1',
      })
      await user.page.getByText(cause).waitFor({ timeout: 2 * WAIT.timeout })
      expect(await user.page.locator('.lead time').count()).toBe(0)
    })
  })
})

async function enter(text: string): Promise<void> {
  await user.page.locator('#search').fill(text)
  await user.page.keyboard.press('Enter')
}

function testSearch(): void {
  it('finds keys and ids, also in log lines', async () => {
    const topic = await newTopic()
    const [hex, traceId] = [0, 1].map(() => randomUUID().replaceAll('-', '')) as [string, string]
    const key = newName('order:17')
    const { messageId } = await producer.send({ topic, body: 'x', keys: [hex, key] })
    await user.open('/')
    for (const [text, wanted] of [
      [hex, hex],
      [`2030-01-31 12:00:01.250 ERROR [main] cannot bill {"order":"${key}"}: timeout`, key],
      [`订单${key}支付失败，请重试`, key],
    ] as const) {
      await enter(text)
      await user.page.waitForURL(`**/messages?key=${encodeURIComponent(wanted)}`)
      await user.page.locator('.messages').getByText(topic).waitFor()
      await user.open('/')
    }
    await enter(`trace=${traceId} failed msgId=${messageId}`)
    await user.page.getByRole('heading', { name: messageId }).waitFor()
    await user.page.locator('#search').fill(`trace=${traceId} failed`)
    await expect
      .poll(() => user.page.locator('#hits').innerText(), WAIT)
      .toBe(user.say('No matches.'))
  })

  it('finds pending messages', async () => {
    const [topic, key, half] = [await newTopic(), newName('later'), newName('half')]
    const { messageId } = await producer.send({ topic, body: 'x', keys: key, delayMs: 3_600_000 })
    await sendHalf(running, half)
    await user.open('/')
    for (const text of [messageId, key, `key-${half}`]) {
      await enter(text)
      await user.page.waitForURL(`**/pending?key=${text}`)
      await expect
        .poll(() => user.page.locator('.pending').allInnerTexts(), WAIT)
        .toEqual([expect.stringContaining(text)])
    }
  })

  it('opens the hit of the present text at Enter', async () => {
    const [first, second] = [await newTopic('First'), await newTopic('Second')]
    await user.open('/')
    await user.page.locator('#search').fill(first)
    await user.page.locator('#hits [aria-selected=true]').waitFor()
    await enter(second)
    await expect.poll(() => user.page.url(), WAIT).toMatch(new RegExp(`/topics/${second}$`))
  })
}

function testResets(): void {
  it('previews what a filtering group gets, and refreshes that', async () => {
    const [topic, group] = [await newTopic(), newName('billing')]
    for (const tags of [...Array<string>(8).fill('open'), 'paid']) {
      await producer.send({ topic, body: 'x', tags })
    }
    await consumeAll(group, topic, 'paid')
    await user.open(`/groups/${group}?move=${topic}`)
    await user.button('To the earliest offset').click()
    await user.shown('{messages} will be redelivered.', { messages: user.messages(1) })
    await user.shown('This counts only the messages that match the filter {filter}.', {
      filter: 'paid',
    })
    await user.button('To the latest offset').click()
    await user.shown('The offsets would not change.')
    for (const tags of ['paid', 'open', 'paid']) await producer.send({ topic, body: 'x', tags })
    const skipped = user.say('{messages} will be skipped.', { messages: user.messages(2) })
    await expect
      .poll(async () => (await user.page.locator('.panel strong').innerText()).trim(), WAIT)
      .toBe(skipped)
  })

  it('resets to a typed time, in the zone of the browser', async () => {
    const [topic, group] = [await newTopic(), newName('billing')]
    await producer.send({ topic, body: 'x' })
    await consumeAll(group, topic, '*')
    await user.open(`/groups/${group}?move=${topic}`)
    await user.page.getByLabel(`${user.say('Time')} (GMT+8)`).fill('2020-01-31T20:00:05')
    await user.shown(`-s ${Date.parse('2020-01-31T12:00:05Z')}`)
    await user.button('Reset offsets').click()
    await user.button('Undo').waitFor()
    expect((await admin.groups.progress(group, topic)).lag).toBe(1)
  })
}

function testTimeline(): void {
  it('tells a consumed message from a skipped, a filtered and a cancelled one', async () => {
    const topic = await newTopic()
    const [good, skips, filters, fails] = ['good', 'skips', 'filters', 'fails'].map(newName) as [
      string,
      string,
      string,
      string,
    ]
    await producer.send({ topic, body: 'first' })
    await consumeAll(skips, topic, '*')
    const { messageId } = await producer.send({ topic, body: 'x', tags: 'open' })
    await agena(`admin skipAccumulatedMessage -g ${skips} -t ${topic}`)
    await Promise.all([
      consumeAll(good, topic, '*'),
      consumeAll(filters, topic, 'paid'),
      consumeAll(fails, topic, '*', false),
    ])
    await user.open(`/pending?key=${messageId}`)
    await user.button('Cancel').click()
    await user.button('Confirm: {text}', { text: user.say('Cancel') }).click()
    await user.page.getByRole('status').waitFor()
    await user.open(`/messages?topic=${topic}&id=${messageId}`)
    const events = async () => {
      await user.page.reload()
      await user.page.locator('.timeline').waitFor()
      const of = (kind: string) =>
        user.page.locator(`.timeline .${kind} > span:has(a)`).allInnerTexts()
      return Promise.all(['done', 'skipped', 'filtered', 'failed'].map(of))
    }
    await expect.poll(events, { ...WAIT, interval: 500 }).toEqual([
      [user.say('{name} has committed an offset past it', { name: good })],
      [user.say('{name} skipped it in a reset of its offsets', { name: skips })],
      [
        user.say('{name} filters it out: it last subscribed to {filter}', {
          name: filters,
          filter: 'paid',
        }),
      ],
      [user.say('{name} failed to consume it, and its retry was cancelled', { name: fails })],
    ])
  })

  it("knows the console's own resets, and judges no message by a later filter", async () => {
    const [topic, group] = [await newTopic(), newName('changes')]
    const send = async (tags: string) => (await producer.send({ topic, body: 'x', tags })).messageId
    const [consumed, filtered] = [await send('open'), await send('paid')]
    await consumeAll(group, topic, 'open')
    const skipped = await send('paid')
    await admin.offsets.set(running.server.brokerAddress, group, { topic, queueId: 0 }, 3)
    const later = await send('open')
    await consumeAll(group, topic, 'paid')
    for (const [id, kind] of [
      [consumed, 'unknown'],
      [filtered, 'unknown'],
      [skipped, 'skipped'],
      [later, 'filtered'],
    ]) {
      await user.open(`/messages?topic=${topic}&id=${id}`)
      const count = async () => {
        await user.page.reload()
        await user.page.locator('.timeline').waitFor()
        return user.page.locator(`.timeline .${kind}`, { hasText: group }).count()
      }
      await expect.poll(count, { ...WAIT, interval: 500 }).toBe(1)
    }
  })
}

function testLists(): void {
  it('counts no groups or topics of a broker that is down', async () => {
    await using own = await RunningStandalone.start()
    const nameServers = [own.server.nameServerAddress]
    const place = { host: '127.0.0.1', port: 0, logger: silentLogger }
    await using other = await ConsoleServer.start({ nameServers, ...place })
    await using viewer = await Operator.start(browser, other.port, locale)
    {
      await using pair = new BrokerPair(own.server.nameServerAddress, [])
      await pair.startMaster()
      await viewer.open('/')
      await expect.poll(() => viewer.page.locator('.disks tr').count(), WAIT).toBe(2)
    }
    await viewer.open('/topics')
    await viewer.page.locator('.missing').waitFor()
    await viewer.page
      .getByRole('heading', { name: viewer.say('At least {some}', { some: 0 }) })
      .waitFor()
    await viewer.open('/groups')
    await viewer.shown('The consumer groups are unknown: a master is missing or does not respond.')
  })

  it('shows which queues get messages after their number was lowered', async () => {
    await user.open(`/topics/${await newTopic('Wide', 8)}?change=1`)
    await user.page.getByLabel(user.say('Write queues per broker')).fill('2')
    await user.button('Save').click()
    const closed = user.page.getByText(user.say('gets no new messages'))
    await expect.poll(() => closed.count(), WAIT).toBe(6)
    expect((await user.page.locator('.facts dd').allInnerTexts()).slice(2, 4)).toEqual(['2', '8'])
  })

  it('repeats no row when older messages are requested twice', async () => {
    const [topic, group] = [await newTopic(), newName('failing')]
    await Promise.all(Array.from({ length: 60 }, () => producer.send({ topic, body: 'x' })))
    await consumeAll(group, topic, '*', false, { reconsumeTimesMax: 0 })
    for (const place of [`/messages?topic=${topic}`, `/dead-letters/${group}`]) {
      await user.open(place)
      await user.button('Load older messages').evaluate((button) => {
        button.click()
        button.click()
      })
      await user.button('Load older messages').waitFor({ state: 'detached' })
      // Both responses have come when a later request has its own.
      await user.page.evaluate(`fetch('/api/messages?topic=${topic}').then(() => 0)`)
      expect(await user.page.locator('.messages tr').count()).toBe(60)
    }
  })
}

function testFields(): void {
  it('shares a time with a browser in another zone', async () => {
    await user.open('/messages')
    await user.page.getByLabel(`${user.say('Until')} (GMT+8)`).fill('2030-01-31T20:00:05')
    await user.page.waitForURL(/until=2030-01-31T12%3A00%3A05.000Z/)
    await using other = await Operator.start(browser, console.port, locale, {
      timezoneId: 'Europe/Berlin',
    })
    await other.page.goto(user.page.url())
    const field = other.page.getByLabel(`${user.say('Until')} (GMT+1)`)
    await expect.poll(() => field.inputValue(), WAIT).toBe('2030-01-31T13:00:05')
  })

  it('offers to change only the settings that need no restart', async () => {
    for (const [name, count] of [
      ['brokerClusterName', 0],
      ['brokerPermission', 1],
    ] as const) {
      await user.open(`/brokers?with=${name}`)
      const row = user.page.locator('.settings tr', { hasText: name })
      await row.waitFor()
      expect(await row.getByRole('button').count()).toBe(count)
    }
  })

  it('copies a command that sends the same keys and properties', async () => {
    const topic = await newTopic()
    const content = { topic, body: "it's", keys: ['a,b', '-c'], tags: 'paid' }
    const properties = { region: 'north = "1"' }
    const { messageId } = await producer.send({ ...content, properties }, { shardingKey: '7' })
    await user.open(`/messages?topic=${topic}&id=${messageId}`)
    const command = await user.page.locator('.command code').innerText()
    const main = new URL('../../../net/cli/main.js', import.meta.url).pathname
    const script = `agena() { "$0" "${main}" "$@"; }; ${command}`
    await promisify(execFile)('bash', ['-c', script, process.execPath])
    const read = () => admin.messages.byKey(topic, 'a,b')
    await expect.poll(read, WAIT).toHaveLength(2)
    const [first, copy] = (await read()).map(({ body, properties: all }) => {
      return { body, ...Object.fromEntries(all), UNIQ_KEY: '' }
    })
    expect(copy).toEqual(first)
  })
}

function testNarrowScreens(): void {
  it('fits long names into every screen, and shows dead letters on a phone', async () => {
    const [topic, group] = [await newTopic('T'.repeat(110)), newName('g'.repeat(110))]
    const body = '{"order":81771,"customer":"c-204","items":[{"sku":"A-17","count":2}]}'
    const { messageId } = await producer.send({ topic, body, keys: 'order-81771' })
    await consumeAll(group, topic, '*', false, { reconsumeTimesMax: 0 })
    await producer.send({ topic, body })
    await producer.send({ topic, body, delayMs: 3_600_000 })
    const screens = [
      [`/?open=${group}`, '.peek .queues'],
      ['/?open=stuck', '.peek .consumers'],
      ['/groups/stuck', '.consumers'],
      ['/groups', '.long'],
      [`/groups/${group}`, '.steps'],
      [`/groups/${group}?move=${topic}`, '.time-line'],
      ['/topics', '.long'],
      [`/topics/${topic}`, '.messages'],
      [`/messages?topic=${topic}&id=${messageId}`, '.timeline'],
      ['/messages?key=order-81771', '.messages'],
      [`/pending?topic=${topic}`, '.pending'],
      ['/dead-letters', '.list'],
      [`/dead-letters/${group}`, '.letters'],
    ] as const
    for (const viewport of [{ width: 1280, height: 800 }, PHONE]) {
      await user.page.setViewportSize(viewport)
      for (const [place, part] of screens) {
        await user.open(place)
        await user.page.locator(part).first().waitFor()
        const excess = await user.page.evaluate('document.documentElement.scrollWidth - innerWidth')
        expect.soft(excess, `${place} at ${viewport.width}`).toBeLessThanOrEqual(0)
      }
    }
    const cell = await user.page.locator('.letters .body').boundingBox()
    expect(cell!.width).toBeGreaterThan(PHONE.width * 0.8)
  })
}
