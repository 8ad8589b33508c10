/**
 * Counts the memory that the connections of a port hold, and bounds it. All of it may take a
 * quarter of the machine's or container's memory, and objects and text a quarter of the heap.
 *
 * 1. A request that exceeds its first window gets more only when all of it has room.
 * 2. A connection whose calls and responses hold much gets no window for further requests.
 * 3. A connection opens no calls while it has more of the heap than is left for all others.
 * 4. Above a limit, or while it keeps a much smaller one waiting, the connection that holds the
 *    most loses unread responses, or the calls of one of its clients. Otherwise it is closed.
 */
import { getHeapStatistics } from 'node:v8'
import { usableMemory } from '../../../engine/base/host.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'

/** The objects of an open call. */
export const CALL_BYTES = 2 * KIB
/** The objects of a connection without calls, with the headers of a few clients. */
const CONNECTION_BYTES = 16 * KIB

const PORT_SHARE = 0.25
/** As on the remoting port. More would not make a port faster. */
const PORT_BYTES_MAX = 512 * MIB
const CONNECTIONS_PER_PORT = 4
/** Whatever the memory, the limits have room for the largest requests. */
const REQUESTS_PER_CONNECTION = 2
const REQUESTS_PER_PORT = 4
/** Shares of a connection's limit. */
const GRANTED_SHARE = 0.25
const UNFINISHED_SHARE = 0.75
const READING_SHARE = 0.5
/** Large requests leave the rest of the port's limit to small ones and to responses. */
const PORT_GRANTED_SHARE = 0.75
/** Connections of about the same size wait for each other. */
const EVICTION_RATIO = 2
/** Rule 3 itself gives connections that grow one after the other a half, a quarter, and so on. */
const HEAP_EVICTION_RATIO = 32

/** What the process may use. */
export interface ProcessMemory {
  readonly totalBytes: number
  readonly heapBytes: number
}

/** A request that needs room for all its bytes. */
export interface RoomWaiter {
  readonly sizeBytes: number
  /** The room is counted as granted. */
  onRoom(): void
}

export class MemoryBudget {
  totalBytes = 0
  /** The part of the total that is in the heap. */
  heapBytes = 0
  readonly heapBytesMax: number
  /** No connection has a lower limit. */
  readonly connectionBytesMin: number
  readonly accounts = new Set<Account>()
  /** Those with a request that waits for room. */
  readonly waiting = new Set<Account>()
  readonly #limits: { readonly requestBytesMax: number }
  /** Those that waited for room of the port a second ago. */
  #starved = new Set<Account>()

  constructor(limits: { readonly requestBytesMax: number }, memory = processMemory()) {
    const portBytes = Math.min(memory.totalBytes * PORT_SHARE, PORT_BYTES_MAX)
    this.heapBytesMax = Math.floor(memory.heapBytes * PORT_SHARE)
    this.connectionBytesMin = Math.floor(portBytes / CONNECTIONS_PER_PORT)
    this.#limits = limits
  }

  /** They have a share of their own, so that idle connections never get a busy one closed. */
  get connectionCountMax(): number {
    return Math.floor(this.heapBytesMax / CONNECTION_BYTES)
  }

  get connectionBytesMax(): number {
    return Math.max(this.connectionBytesMin, this.#limits.requestBytesMax * REQUESTS_PER_CONNECTION)
  }

  get portBytesMax(): number {
    const portBytes = this.connectionBytesMin * CONNECTIONS_PER_PORT
    return Math.max(portBytes, this.#limits.requestBytesMax * REQUESTS_PER_PORT)
  }

  /** Frees memory until all are within the limits. @param grown has just taken memory */
  enforce(grown: Account): void {
    while (this.heapBytes > this.heapBytesMax) {
      const why = `the open calls of all connections may take ${this.heapBytesMax} bytes of heap`
      this.#largestBy('heapBytes').shrink(`${why}, and it holds the most`)
    }
    if (this.totalBytes <= this.connectionBytesMin) return
    const { connectionBytesMax, portBytesMax } = this
    while (grown.heldBytes > connectionBytesMax && this.accounts.has(grown)) {
      grown.shrink(`a connection may hold ${connectionBytesMax} bytes`)
    }
    while (this.totalBytes > portBytesMax) {
      const why = `all connections may hold ${portBytesMax} bytes, and it holds the most`
      this.#largestBy('heldBytes').shrink(why)
    }
  }

  /** Gives free room to the requests that wait for it. */
  distribute(): void {
    if (this.waiting.size === 0) return
    for (const account of this.waiting) account.grantRoom()
  }

  /** Whether a request fits, and leaves as much room again. So smaller ones still fit after it. */
  hasRoom(bytes: number): boolean {
    return this.totalBytes + 2 * bytes <= this.portBytesMax * PORT_GRANTED_SHARE
  }

  /** Makes room for small connections that cannot open calls, or have waited for a second. */
  everySecond(): void {
    this.#relieveHeap()
    for (const account of this.#starved) {
      while (account.lackedBytes > 0) {
        const largest = this.#largestBy('heldBytes')
        if (largest.heldBytes < (account.heldBytes + account.lackedBytes) * EVICTION_RATIO) break
        largest.shrink('requests of other connections wait for memory, and it holds the most')
      }
      account.grantRoom()
    }
    this.#starved = new Set([...this.waiting].filter(({ lackedBytes }) => lackedBytes > 0))
  }

  #relieveHeap(): void {
    const blocked = [...this.accounts].filter(({ mayOpenCall }) => !mayOpenCall)
    if (blocked.length === 0) return
    const largest = this.#largestBy('heapBytes')
    if (blocked.every(({ heapBytes }) => heapBytes * HEAP_EVICTION_RATIO > largest.heapBytes))
      return
    largest.shrink('other connections cannot open calls for lack of heap, and it holds the most')
  }

  #largestBy(size: 'heapBytes' | 'heldBytes'): Account {
    return [...this.accounts].reduce((one, other) => (other[size] > one[size] ? other : one))
  }
}

function processMemory(): ProcessMemory {
  return { totalBytes: usableMemory(), heapBytes: getHeapStatistics().heap_size_limit }
}

/** The memory of one connection. */
export class Account {
  /** The part of {@link heldBytes} that is in the heap. */
  heapBytes = 0
  readonly #budget: MemoryBudget
  readonly #onEvicted: (why: string) => void
  readonly #shed: ((why: string) => boolean) | undefined
  readonly #waiters = new Set<RoomWaiter>()
  #unfinishedBytes = 0
  #callBytes = 0
  #unsentBytes = 0
  /** The sizes of the unfinished requests that have room. */
  #grantedBytes = 0
  #isOpen = true

  /** @param shed drops some responses or calls at once, or returns false */
  constructor(
    budget: MemoryBudget,
    onEvicted: (why: string) => void,
    shed?: (why: string) => boolean,
  ) {
    this.#shed = shed
    this.#budget = budget
    this.#onEvicted = onEvicted
    budget.accounts.add(this)
  }

  get heldBytes(): number {
    return this.#unfinishedBytes + this.#callBytes + this.#unsentBytes
  }

  /** Whether the connection gets window for further requests. */
  get mayRead(): boolean {
    const bytes = this.#callBytes + this.#unsentBytes
    return (
      bytes < this.#budget.connectionBytesMin * READING_SHARE ||
      bytes < this.#budget.connectionBytesMax * READING_SHARE
    )
  }

  get mayOpenCall(): boolean {
    return this.heapBytes <= this.#budget.heapBytesMax - this.#budget.heapBytes
  }

  /** Whether it may open no calls because of its own, rather than those of other connections. */
  get isAtHeapLimit(): boolean {
    return !this.mayOpenCall && 2 * this.heapBytes > this.#budget.heapBytes
  }

  /** The size of its next request if that waits only for room of the port; otherwise 0. */
  get lackedBytes(): number {
    const [waiter] = this.#waiters
    if (waiter === undefined || !this.#isOpen || !this.#hasOwnRoom(waiter.sizeBytes)) return 0
    return this.#budget.hasRoom(waiter.sizeBytes) ? 0 : waiter.sizeBytes
  }

  /** Whether the buffers of all connections take more than half of the port's limit. */
  get isPortCongested(): boolean {
    const { heapBytes, portBytesMax, totalBytes } = this.#budget
    return totalBytes - heapBytes > portBytesMax / 2
  }

  /** Whether a further request may wait for its rest. */
  get mayBuffer(): boolean {
    return this.#unfinishedBytes < this.#budget.connectionBytesMax * UNFINISHED_SHARE
  }

  /** Counts buffers of requests that have not arrived completely. */
  addUnfinished(deltaBytes: number): void {
    this.#unfinishedBytes += deltaBytes
    this.#add(deltaBytes)
  }

  /** Counts the buffers of open calls: their requests, and all that their handlers hold. */
  addCalls(deltaBytes: number): void {
    this.#callBytes += deltaBytes
    this.#add(deltaBytes)
  }

  /** Like {@link addCalls}, for objects and text. */
  addHeap(deltaBytes: number): void {
    this.heapBytes += deltaBytes
    if (this.#isOpen) this.#budget.heapBytes += deltaBytes
    this.addCalls(deltaBytes)
  }

  /** Counts responses that the socket has not taken. */
  setUnsent(bytes: number): void {
    const deltaBytes = bytes - this.#unsentBytes
    this.#unsentBytes = bytes
    this.#add(deltaBytes)
  }

  /** Grants room now or later, in order. */
  requestRoom(waiter: RoomWaiter): void {
    this.#waiters.add(waiter)
    this.grantRoom()
  }

  /** The request is complete or abandoned, whether or not it got its room. */
  releaseRoom(waiter: RoomWaiter): void {
    if (!this.#waiters.delete(waiter)) this.#grantedBytes -= waiter.sizeBytes
  }

  grantRoom(): void {
    const budget = this.#budget
    for (const waiter of this.#waiters) {
      if (!this.#isOpen) break
      if (!this.#hasOwnRoom(waiter.sizeBytes) || !budget.hasRoom(waiter.sizeBytes)) {
        budget.waiting.add(this)
        return
      }
      this.#waiters.delete(waiter)
      this.#grantedBytes += waiter.sizeBytes
      waiter.onRoom()
    }
    budget.waiting.delete(this)
  }

  /** Frees some of its memory. Streams go first, since a proxy's connection has many clients. */
  shrink(why: string): void {
    const reason = `${why}: it has ${this.heldBytes}`
    if (this.#shed?.(reason) === true) return
    this.close()
    this.#onEvicted(reason)
  }

  /** Its memory counts no more. */
  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#budget.totalBytes -= this.heldBytes
    this.#budget.heapBytes -= this.heapBytes
    this.#budget.accounts.delete(this)
    this.#budget.waiting.delete(this)
  }

  #hasOwnRoom(bytes: number): boolean {
    const grantedBytes = this.#grantedBytes
    const grantedBytesMax = this.#budget.connectionBytesMax * GRANTED_SHARE
    return this.mayRead && (grantedBytes === 0 || grantedBytes + bytes <= grantedBytesMax)
  }

  #add(deltaBytes: number): void {
    if (!this.#isOpen) return
    this.#budget.totalBytes += deltaBytes
    if (deltaBytes > 0) this.#budget.enforce(this)
  }
}
