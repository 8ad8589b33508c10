/** The console in a browser, as an operator uses it. */
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CHROMIUM_MISSING, startBrowser } from '../../helpers/chromium.ts'
import { ConsoleShop } from './console-shop.ts'

const SCREENS = [
  '/',
  '/?open=billing',
  '/groups',
  '/groups/billing?move=Orders',
  '/topics',
  '/topics/Orders',
  '/messages?topic=Orders',
  '/messages?send=1',
  '/dead-letters',
  '/dead-letters/invoices',
  '/pending',
  '/brokers',
  '/rate-limits',
  '/access',
]

describe.skipIf(CHROMIUM_MISSING !== '')(`the console${CHROMIUM_MISSING}`, () => {
  let browser: Browser
  let shop: ConsoleShop
  let page: Page
  const complaints: string[] = []

  beforeAll(async () => {
    shop = await ConsoleShop.open()
    await shop.leaveBehind('billing', 'Orders', true)
    await shop.leaveBehind('invoices', 'Payments', false)
    browser = await startBrowser()
    page = await browser.newPage()
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text())
    })
    page.on('pageerror', (error) => complaints.push(error.message))
  })
  afterAll(async () => {
    await browser?.close()
    await shop?.[Symbol.asyncDispose]()
  })

  const heading = () => page.locator('h1').first()
  const open = async (place: string) => page.goto(`${shop.url}/#${place}`)

  it('says in its first sentence which group is stuck, and why', async () => {
    await open('/')
    const cause = /lag of .* on \w+: no consumer is connected\./
    await expect.poll(() => heading().textContent()).toMatch(cause)
    await expect.poll(() => page.title()).toMatch(/^● \w+ has a lag of/)
  })

  it('says that its charts begin at the first visit', async () => {
    await open('/')
    await expect.poll(() => page.locator('.trends').textContent()).toMatch(/Data since .*\d:\d\d/)
  })

  it('goes everywhere by keyboard', async () => {
    await open('/')
    await page.keyboard.press('/')
    await page.keyboard.type('bill')
    await page.locator('#hits [aria-selected=true] >> text=billing').waitFor()
    await page.keyboard.press('Enter')
    await expect.poll(() => heading().textContent()).toBe('billing')
    await page.keyboard.press('g')
    await page.keyboard.press('t')
    await expect.poll(() => heading().textContent()).toBe('2 topics')
    await page.keyboard.press('Escape')
    await expect.poll(() => heading().textContent()).toBe('billing')
  })

  it('finds a message by its id, and tells what happened to it', async () => {
    const body = '{"sku":"A-1"}'
    const { messageId } = await shop.producer.send({ topic: 'Orders', body })
    await open('/')
    await page.locator('#search').fill(`ERROR cannot bill ${messageId}: timeout`)
    await page.locator('#hits >> text=Orders').click()
    await expect.poll(() => heading().textContent()).toBe(messageId)
    await expect
      .poll(() => page.locator('.timeline').textContent())
      .toContain('billing has not received it')
    expect(await page.locator('pre').textContent()).toBe('{\n  "sku": "A-1"\n}')
  })

  it('says what moving a group does, does it, and takes it back', async () => {
    await open('/groups/billing?move=Orders')
    await page.getByText('To the latest offset').click()
    await page.getByText(/\d+ messages will be skipped/).waitFor()
    await page.getByRole('button', { name: 'Reset offsets' }).click()
    await page.getByText(/Reset the offsets of \d+ queues\./).waitFor()
    await page.getByRole('button', { name: 'Undo', exact: true }).click()
    const waitingCount = async (): Promise<number> => {
      const { body } = await shop.get('/api/groups/billing')
      return JSON.parse(body).row.waitingCount
    }
    await expect.poll(waitingCount).toBeGreaterThan(0)
  })

  it('skips a message from the table of queues', async () => {
    await open('/groups/billing')
    await page.locator('.queues').getByRole('link', { name: 'Skip the message' }).first().click()
    await page.getByText(/agena dlq skip billing .* -o \d+/).waitFor()
    await page.getByRole('button', { name: 'Skip the message' }).click()
    await expect.poll(() => page.locator('main').textContent()).toContain('The message is skipped.')
  })

  it('sends dead letters again, and shows the outcome of each', async () => {
    await open('/dead-letters')
    await page.getByRole('link', { name: 'invoices' }).click()
    await page.getByText('Select all shown').click()
    await page.getByText(/Resend \d+ to invoices/).click()
    await page.getByText(/Resent \d+ messages?\./).waitFor()
    expect(await page.locator('.outcome').first().textContent()).toBe('sent')
  })

  it('sends a test message, and shows its 64-bit id with all digits', async () => {
    await open('/topics/Orders')
    await page.getByText('Send a test message').click()
    await page.getByLabel('Keys').fill('订单-1 b')
    await page.getByLabel('Body').fill('{"orderId":1871234567890123457}')
    await page.getByRole('button', { name: 'Send' }).click()
    await page.getByRole('status').getByRole('link').click()
    expect(await page.locator('pre').textContent()).toBe('{\n  "orderId": 1871234567890123457\n}')
    expect(await page.locator('.lead').textContent()).toBe('on Orders, key 订单-1, b')
  })

  it('filters pending messages, and says what a cancellation did', async () => {
    const send = (keys: string) =>
      shop.producer.send({ topic: 'Orders', body: 'x', keys, delayMs: 3_600_000 })
    const [{ messageId }] = [await send('wanted'), await send('other')]
    await open('/pending')
    await page.getByRole('heading', { name: '2 scheduled messages', exact: true }).waitFor()
    await page.getByLabel('Key or message id').fill('wanted')
    await page.keyboard.press('Tab')
    await page.getByRole('heading', { name: '1 scheduled message', exact: true }).waitFor()
    await page.getByRole('button', { name: 'Cancel' }).click()
    await page.getByRole('button', { name: 'Confirm: Cancel' }).click()
    expect(await page.getByRole('status').textContent()).toBe(`${messageId} was cancelled.`)
  })

  it('sets and removes rate limits, and explains a bad one', async () => {
    const save = async (resource: string) => {
      await page.getByLabel('Topic:NAME').fill(resource)
      await page.getByLabel('Messages per second').fill('5000')
      await page.getByRole('button', { name: 'Save' }).click()
    }
    const rowOf = (name: string) => page.getByRole('row').filter({ hasText: name })
    await open('/rate-limits')
    await save('Topic:*')
    await page.getByText('without wildcards').waitFor()
    await expect.poll(() => complaints).toEqual([expect.stringContaining('status of 400')])
    complaints.pop()
    for (const resource of ['Topic:Payments', 'User:reports']) {
      await save(resource)
      await rowOf(resource).getByText('0 / 5,000').waitFor()
    }
    await rowOf('User:reports').getByRole('button', { name: 'Remove' }).click()
    await page.getByRole('button', { name: 'Confirm: Remove' }).click()
    await expect
      .poll(() => page.getByRole('rowheader').allTextContents())
      .toEqual(['Topic:Payments'])
  })

  it.each([1280, 390])('fits into a window of %i pixels', async (width) => {
    await page.setViewportSize({ width, height: 800 })
    for (const place of SCREENS) {
      await open(place)
      await heading().waitFor()
      const isTooWide = await page.evaluate('document.documentElement.scrollWidth > innerWidth')
      expect([place, isTooWide]).toEqual([place, false])
    }
  })

  it('shows a body in GBK, and one that is also valid UTF-8 only on request', async () => {
    const show = async (hex: string): Promise<void> => {
      const body = Buffer.from(hex, 'hex')
      const { messageId } = await shop.producer.send({ topic: 'Orders', body })
      await open(`/messages?topic=Orders&id=${messageId}`)
      await page.getByRole('heading', { name: messageId }).waitFor()
    }
    await show('7b22d7b4ccac223a22d2d1d6a7b8b6227d')
    expect(await page.locator('pre').textContent()).toBe('{\n  "状态": "已支付"\n}')
    await show('d0a1cbb5')
    expect(await page.locator('pre').textContent()).toBe('\u0421\u02f5')
    await page.getByRole('button', { name: 'GBK' }).click()
    await page.locator('pre >> text=小说').waitFor()
    await open('/messages?topic=Orders')
    await page.getByText('{"状态":"已支付"}').waitFor()
  })

  it('is Chinese in a Chinese browser, until its reader chooses English', async () => {
    // After the skip above, the other console takes billing to be consuming for half a minute.
    await using own = await ConsoleShop.open()
    await own.leaveBehind('billing', 'Orders', true)
    await using english = await browser.newPage()
    await using chinese = await browser.newPage({ locale: 'zh-CN' })
    const headline = () => chinese.locator('h1').first().textContent()
    await english.goto(own.url)
    await chinese.goto(own.url)
    await expect.poll(headline).toMatch(/^\w+ 在.*已堆积 .*：没有在线的消费者。$/)
    expect(await chinese.locator('html').getAttribute('lang')).toBe('zh-CN')
    await expect.poll(() => english.locator('h1').first().textContent()).toMatch(/has a lag of/)
    // Only a later event of the stream can bring this group.
    await own.leaveBehind('latecomers', 'Orders', true)
    await chinese.getByRole('button', { name: 'latecomers' }).waitFor()
    await chinese.goto(`${own.url}/#/brokers?with=brokerClusterName`)
    await chinese.getByText('集群名称。 重启后生效。').waitFor()
    await chinese.goto(`${own.url}/#/groups/nobody`)
    await chinese.getByText('可访问的 Broker 上都没有消费者组 nobody 的消费位点。').waitFor()

    await chinese.getByRole('button', { name: 'English' }).click()
    await chinese.getByText('No reachable broker has committed offsets').waitFor()
    await chinese.goto(own.url)
    await expect.poll(headline).toMatch(/has a lag of/)
  })

  it('answers programs in English unless they ask, and with the same codes', async () => {
    const errorOf = async (query: string): Promise<unknown> => {
      const init = { headers: { 'accept-language': 'zh-CN' } }
      return JSON.parse((await shop.get(`/api/messages${query}`, init)).body).error
    }
    const code = 'CONSOLE_INPUT_INVALID'
    expect(await Promise.all([errorOf('?lang=zh-CN'), errorOf(''), errorOf('?lang=xx')])).toEqual([
      { code, message: '请先选择主题。' },
      { code, message: 'Select a topic first.' },
      { code, message: 'Select a topic first.' },
    ])
  })

  it('has given the browser no reason to complain', () => {
    expect(complaints).toEqual([])
  })

  it('stops showing a topic that was deleted elsewhere', async () => {
    await open('/topics/Payments')
    await page.getByRole('heading', { name: 'Queues' }).waitFor()
    const init = { method: 'POST', headers: { 'x-agena-action': '1' }, body: '{"name":"Payments"}' }
    await shop.get('/api/do/delete-topic', init)
    // The list of messages may report the failure before the whole screen does.
    await page.getByRole('heading', { name: 'Queues' }).waitFor({ state: 'detached' })
    expect(await page.getByRole('alert').textContent()).toContain('Payments')
  })
})
