import { types } from 'node:util'
import { describeError } from '../../../engine/base/errors.ts'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { ClientError } from '../message/client-error.ts'
import type { ReceivedMessage } from '../message/message.ts'
import { AsyncScope } from './async-scope.ts'
import type {
  CheckForbiddenHook,
  ConsumeHook,
  ConsumeHookContext,
  ConsumeOutcome,
  FilterHook,
  SendContext,
  SendHook,
  SendHookOutcome,
} from './hooks.ts'

/** Calls hooks and logs their failures, which change nothing else. */
class HookCalls<Hook extends { readonly name: string }> {
  protected readonly hooks: readonly Hook[]
  readonly #log: LimitedLogger

  constructor(hooks: readonly Hook[], logger: Logger) {
    this.hooks = hooks
    this.#log = new LimitedLogger(logger)
  }

  get isEmpty(): boolean {
    return this.hooks.length === 0
  }

  protected call(name: string, hook: () => unknown): void {
    try {
      const result = hook()
      // Hooks should not be async. The rejection of one that is must not end the process either.
      if (types.isPromise(result)) result.catch((error: unknown) => this.#failed(name, error))
    } catch (error) {
      this.#failed(name, error)
    }
  }

  #failed(name: string, error: unknown): void {
    this.#log.warn(name, `the hook ${name} failed: ${describeError(error)}`)
  }
}

/** The hooks of a producer. */
export class SendHooks extends HookCalls<SendHook> {
  readonly #checks: readonly CheckForbiddenHook[]

  constructor(hooks: readonly SendHook[], checks: readonly CheckForbiddenHook[], logger: Logger) {
    super(hooks, logger)
    this.#checks = checks
  }

  override get isEmpty(): boolean {
    return super.isEmpty && this.#checks.length === 0
  }

  /** @throws {ClientError} `CLIENT_SEND_FORBIDDEN` when a check throws */
  before(context: SendContext): void {
    for (const check of this.#checks) {
      try {
        check.check(context)
      } catch (error) {
        const message = `${check.name} forbids a send to ${context.topic}: ${describeError(error)}`
        throw new ClientError('CLIENT_SEND_FORBIDDEN', message, { cause: error })
      }
    }
    for (const hook of this.hooks) this.call(hook.name, () => hook.before?.(context))
  }

  after(context: SendContext, outcome: SendHookOutcome): void {
    for (const hook of this.hooks) this.call(hook.name, () => hook.after?.(context, outcome))
  }
}

/** The hooks of a consumer around its listener. */
export class ConsumeHooks extends HookCalls<ConsumeHook> {
  before(context: ConsumeHookContext): void {
    for (const hook of this.hooks) this.call(hook.name, () => hook.before?.(context))
  }

  after(context: ConsumeHookContext, outcome: ConsumeOutcome): void {
    for (const hook of this.hooks) this.call(hook.name, () => hook.after?.(context, outcome))
  }

  /** Reports messages that the application has asked for. As in Java, they count as consumed. */
  returned(group: string, messages: readonly ReceivedMessage[]): void {
    if (this.isEmpty || messages.length === 0) return
    const context = { group, queue: messages[0]!.queue, messages }
    new AsyncScope().run(() => {
      this.before(context)
      this.after(context, { isSuccess: true, returned: 'success' })
    })
  }
}

/** Calls the event handlers of a client, in the context of its start. */
export class ClientEvents extends HookCalls<never> {
  readonly #scope = new AsyncScope()

  constructor(logger: Logger) {
    super([], logger)
  }

  emit<A extends unknown[]>(name: string, handler: (...values: A) => unknown, ...values: A): void {
    this.#scope.run(() => this.call(name, () => handler(...values)))
  }
}

/** The hooks of a consumer between a pull and the listener. */
export class FilterHooks extends HookCalls<FilterHook> {
  readonly #scope = new AsyncScope()

  wants(message: ReceivedMessage, group: string): boolean {
    return this.hooks.every((hook) => {
      let isWanted: unknown = true
      this.call(hook.name, () => {
        isWanted = this.#scope.run(() => hook.wants(message, group))
      })
      return isWanted !== false
    })
  }
}
