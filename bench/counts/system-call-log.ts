/**
 * Reads the log of `strace -f`. The broker is stopped while a burst of requests is written, so the
 * log shows where the work for each burst begins and ends:
 *
 *   17  --- SIGCONT {si_signo=SIGCONT, …} ---       the burst begins
 *   17  read(39, ""..., 131072)           = 7568
 *   21  futex(0x56, FUTEX_WAIT_PRIVATE, 0, NULL <unfinished ...>
 *   17  futex(0x56, FUTEX_WAKE_PRIVATE, 1) = 1
 *   21  <... futex resumed>)              = 0
 *   17  --- SIGSTOP {si_signo=SIGSTOP, …} ---       the burst has ended
 *   21  futex(0x56, FUTEX_WAIT_PRIVATE, 0, NULL) = ? ERESTARTSYS (To be restarted …)
 */

/** The system calls for one burst. */
export interface CallsOfBurst {
  /** Number of calls, by the id of their thread and by their name. */
  readonly callCounts: Map<number, Map<string, number>>
  /** Bytes that the kernel copied from and to files and sockets. */
  copiedBytes: number
  /** How often a thread woke another one. */
  wakeCount: number
}

const LINE =
  /^(?<thread>\d+) +(?:--- (?<signal>SIG\w+) |<\.\.\. (?<resumed>\w+) resumed>|(?<name>\w+)\()/
const RESULT = /\) += (?<result>\S+)(?: (?<error>E\w+))?/
/** A signal ended the call, and the thread calls again. */
const INTERRUPTED = /^(ERESTART\w*|EINTR)$/
const COPYING = /^(p?(read|write)(64|v2?)?|(send|recv)(to|from|msg))$/
/** Wakes the event loop of another thread. */
const EVENT_WRITE = /^\d+ +write\(\d+<anon_inode:\[eventfd\]>/

/** @returns the calls for each burst, in their order. Calls between bursts are left out. */
export function readSystemCalls(log: string): readonly CallsOfBurst[] {
  const bursts: CallsOfBurst[] = []
  let burst: CallsOfBurst | undefined
  /** Threads whose last call was interrupted. */
  const interrupted = new Set<number>()
  /** Beginnings of unfinished calls, by thread. */
  const unfinished = new Map<number, string>()
  for (const line of log.split('\n')) {
    const { thread, signal, resumed, name } = LINE.exec(line)?.groups ?? {}
    if (signal === 'SIGSTOP') burst = undefined
    if (signal === 'SIGCONT') {
      burst = { callCounts: new Map(), copiedBytes: 0, wakeCount: 0 }
      bursts.push(burst)
    }
    const threadId = Number(thread)
    if (name !== undefined && !interrupted.delete(threadId) && burst !== undefined) {
      addCall(burst.callCounts, threadId, name)
    }
    const called = name ?? resumed
    const { result, error } = RESULT.exec(line)?.groups ?? {}
    if (name !== undefined && result === undefined) unfinished.set(threadId, line)
    if (called === undefined || result === undefined) continue
    if (error !== undefined && INTERRUPTED.test(error)) interrupted.add(threadId)
    const begin = name === undefined ? (unfinished.get(threadId) ?? '') : line
    if (burst !== undefined) addResult(burst, begin, called, Number(result))
  }
  return bursts
}

function addCall(counts: CallsOfBurst['callCounts'], threadId: number, name: string): void {
  const own = counts.get(threadId) ?? new Map<string, number>()
  own.set(name, (own.get(name) ?? 0) + 1)
  counts.set(threadId, own)
}

/** @param begin the line with the arguments of the call */
function addResult(burst: CallsOfBurst, begin: string, name: string, result: number): void {
  if (!(result > 0)) return
  if (name === 'futex') burst.wakeCount += begin.includes('_WAKE') ? result : 0
  else if (EVENT_WRITE.test(begin)) burst.wakeCount += 1
  else if (COPYING.test(name)) burst.copiedBytes += result
}
