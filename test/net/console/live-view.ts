/** Reads a console as its page does. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { silentLogger } from '../../../net/client/index.ts'
import type { Now, Sentence } from '../../../net/console/answers.ts'
import { ConsoleServer } from '../../../net/console/console-server.ts'
import { until } from '../../helpers/until.ts'

const DATA = 'data: '

export function textOf(sentence: Sentence = []): string {
  return sentence
    .map((piece) => (typeof piece === 'string' ? piece : 'text' in piece ? piece.text : '…'))
    .join('')
}

/** A console with one viewer. */
export class LiveView implements AsyncDisposable {
  /** The newest event. */
  now!: Now
  readonly #server: ConsoleServer

  private constructor(server: ConsoleServer) {
    this.#server = server
  }

  static async open(nameServer: string, lateMs?: number): Promise<LiveView> {
    const place = { host: '127.0.0.1', port: 0, logger: silentLogger, lateMs }
    const view = new LiveView(await ConsoleServer.start({ nameServers: [nameServer], ...place }))
    const { body } = await fetch(`${view.url}/api/live`)
    const lines = createInterface({ input: Readable.fromWeb(body!) })
    lines.on('line', (line) => {
      if (line.startsWith(DATA)) view.now = JSON.parse(line.slice(DATA.length))
    })
    // The stream breaks when the console closes.
    lines.on('error', () => undefined)
    await until(() => view.now !== undefined)
    return view
  }

  get url(): string {
    return `http://127.0.0.1:${this.#server.port}`
  }

  /** The findings, or the headline without any. The disk of this machine is left out. */
  get headlines(): string[] {
    const findings = this.now.findings.filter(({ key }) => !key.startsWith('disk '))
    return findings.length === 0
      ? [textOf(this.now.calm)]
      : findings.map(({ says }) => textOf(says))
  }

  async get<T>(path: string): Promise<T> {
    return (await (await fetch(this.url + path)).json()) as T
  }

  async act(action: string, input: object): Promise<{ status: number; body: unknown }> {
    const init = { method: 'POST', headers: { 'x-agena-action': '1' }, body: JSON.stringify(input) }
    const response = await fetch(`${this.url}/api/do/${action}`, init)
    return { status: response.status, body: await response.json() }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.close()
  }
}
