import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { CHINESE_PAGE } from '../../../net/console/text/chinese/page.ts'
import { CHINESE_SERVER } from '../../../net/console/text/chinese/server.ts'

const CHINESE: Readonly<Record<string, string>> = { ...CHINESE_PAGE, ...CHINESE_SERVER }
export const WAIT = { timeout: 60_000 }
export const LOCALES = ['en', 'zh-CN'] as const

type Values = Readonly<Record<string, unknown>>

/** One tab of the console. Texts are given in English, and looked for in its language. */
export class Operator implements AsyncDisposable {
  readonly page: Page
  readonly #port: number
  readonly #locale: string

  static async start(browser: Browser, port: number, locale: string, more?: BrowserContextOptions) {
    const context = await browser.newContext({ locale, ...more })
    context.setDefaultTimeout(WAIT.timeout)
    return new Operator(await context.newPage(), port, locale)
  }

  private constructor(page: Page, port: number, locale: string) {
    this.page = page
    this.#port = port
    this.#locale = locale
  }

  /** It has the same cookies. */
  async newTab(): Promise<Operator> {
    return new Operator(await this.page.context().newPage(), this.#port, this.#locale)
  }

  say(text: string, values: Values = {}): string {
    const pattern = this.#locale === 'en' ? text : (CHINESE[text] ?? text)
    return pattern.replaceAll(/\{(\w+)\}/g, (_, name: string) => String(values[name]))
  }

  messages(count: number): string {
    return this.#locale === 'en' ? `${count} message${count === 1 ? '' : 's'}` : `${count} 条消息`
  }

  async open(place: string): Promise<void> {
    await this.page.goto(`http://127.0.0.1:${this.#port}/#${place}`)
  }

  button(text: string, values?: Values): Locator {
    return this.page.getByRole('button', { name: this.say(text, values), exact: true })
  }

  shown(text: string, values?: Values): Promise<void> {
    return this.page.getByText(this.say(text, values)).first().waitFor()
  }

  async signIn(name: string, password: string): Promise<void> {
    await this.page.getByLabel(this.say('Username')).fill(name)
    await this.page.getByLabel(this.say('Password')).fill(password)
    await this.button('Sign in').click()
    await this.button('Sign out').waitFor()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.page.context().close()
  }
}
