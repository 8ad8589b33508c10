import { runInNewContext } from 'node:vm'

/** With `--frozen-intrinsics`, only the `Error` of another realm takes settings. */
const Traced: ErrorConstructor = Object.isFrozen(Error) ? runInNewContext('Error') : Error

/**
 * Whether the function `name` awaits the caller of this function, also through other async
 * functions. It reads the stack, which costs nothing until then; an AsyncLocalStorage would slow
 * down every promise of the process. A stack ends at timers and at `Promise.race`.
 */
export function isCalledFrom(name: string): boolean {
  const { stackTraceLimit } = Traced
  const prepare: unknown = Reflect.get(Traced, 'prepareStackTrace')
  try {
    Traced.stackTraceLimit = Number.POSITIVE_INFINITY
    Traced.prepareStackTrace = (_, sites) => sites.some((site) => site.getFunctionName() === name)
    const prepared: unknown = new Traced().stack
    return prepared === true
  } finally {
    Traced.stackTraceLimit = stackTraceLimit
    Reflect.set(Traced, 'prepareStackTrace', prepare)
  }
}
