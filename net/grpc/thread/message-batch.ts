/** Posts the messages of one event-loop tick together, so that the other thread wakes up once. */
export class MessageBatch<Message> {
  readonly #port: { postMessage(batch: readonly Message[]): void }
  #messages: Message[] = []

  constructor(port: { postMessage(batch: readonly Message[]): void }) {
    this.#port = port
  }

  add(message: Message): void {
    if (this.#messages.push(message) === 1) setImmediate(() => this.#post())
  }

  #post(): void {
    const messages = this.#messages
    this.#messages = []
    this.#port.postMessage(messages)
  }
}
