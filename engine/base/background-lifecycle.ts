import process from 'node:process'
import { Lifecycle } from './lifecycle.ts'
import { ProcessHold } from './process-hold.ts'

/** Every instance that is not closed yet. */
const opened = new Set<BackgroundLifecycle>()

/**
 * An object whose sockets, threads and timers do not keep the process alive. Only calls that the
 * program may await do, through `hold`. A program that forgets to close the object ends when it has
 * nothing left to do, and closes it then.
 */
export abstract class BackgroundLifecycle extends Lifecycle {
  /** @internal */
  protected readonly hold = new ProcessHold()

  protected constructor() {
    super()
    if (opened.size === 0) process.on('beforeExit', closeAll)
    opened.add(this)
    void this.closed.then(() => {
      this.hold.close()
      opened.delete(this)
      if (opened.size === 0) process.off('beforeExit', closeAll)
    })
  }

  override close(): Promise<void> {
    this.#holdUntilClosed()
    return super.close()
  }

  override destroy(reason?: Error): Promise<void> {
    this.#holdUntilClosed()
    return super.destroy(reason)
  }

  #holdUntilClosed(): void {
    if (this.status !== 'open') return
    this.hold.begin()
    void this.closed.then(() => this.hold.end())
  }
}

/** Runs before the process exits, which waits for these closes. */
function closeAll(): void {
  for (const each of opened) if (each.status === 'open') void each.close()
}
