/** The order of a broker's work in one tick of the event loop. */
import type { QueueListener } from '../../workers/store/store.ts'
import type { ThreadedStore } from '../../workers/store/threaded-store.ts'
import type { SendIntake } from '../remoting/send-intake.ts'
import type { Transport } from '../remoting/transport.ts'
import type { LongPolls } from './polling/long-polls.ts'
import { UnreadWrites } from './polling/unread-writes.ts'
import type { Slaves } from './replication/slaves.ts'
import type { SendWaits } from './send/send-waits.ts'

interface Master {
  readonly slaves: Slaves
  readonly sends: SendWaits
  /** Undefined where the fast path cannot run. */
  readonly intake: SendIntake | undefined
}

export class Tick {
  /** Undefined on a slave. */
  #master: Master | undefined
  readonly #transport: Transport
  readonly #store: ThreadedStore
  readonly #polls: LongPolls
  readonly #unread = new UnreadWrites()
  /** The log also writes outside of step 2, when its buffer or its segment is full. */
  #hasWritten = false

  constructor(transport: Transport, store: ThreadedStore, polls: LongPolls) {
    this.#transport = transport
    this.#store = store
    this.#polls = polls
    transport.tick = () => this.#run()
    store.scheduleWrite = transport.schedule
    const listener: QueueListener = {
      onWritten: (offset, queues) => {
        this.#hasWritten = true
        this.#unread.add(offset, queues)
        transport.schedule()
      },
      onLimitMoved: () => {
        if (polls.count > 0 || store.light !== undefined) transport.schedule()
      },
    }
    store.listen(listener)
  }

  /** From now on, it also stores sends. */
  lead(master: Master): void {
    this.#master = master
    this.#transport.intake = master.intake
  }

  /** @returns whether it has left work for another tick */
  #run(): boolean {
    const store = this.#store
    const { log } = store
    // 1. The requests of all connections: the intake appends the usual sends, and the routes get
    //    the rest. Pulls get a response or wait.
    this.#transport.deliverInput()
    const isOpen = store.status === 'open'
    // 2. One write for all messages, also for those that the broker has made itself.
    if (isOpen) log.commitStaged()
    const hasWritten = this.#hasWritten
    this.#hasWritten = false
    // 3. Replicas get the new bytes first, because sends may wait for them.
    if (hasWritten) this.#master?.slaves.feed()
    // 4. Waiting consumers get the messages that have become readable, from the log and before
    //    their queues are built: those of this write, or with sync flush those of the last flush.
    const { limitOffset } = store.building
    const queues = this.#unread.take(limitOffset)
    if (queues !== undefined && isOpen) this.#polls.serve(queues)
    // 5. Sends are acknowledged, or begin to wait for the disk and the replicas.
    if (hasWritten) this.#master?.sends.acknowledgeWritten(log.writtenOffset)
    // 6. One write for each connection, or one batch for each network thread.
    this.#transport.output.flush()
    const hasNews = this.#hasWritten || store.building.limitOffset !== limitOffset
    return isOpen && (hasNews || log.appendedOffset > log.writtenOffset)
  }
}
