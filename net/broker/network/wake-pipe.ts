/**
 * Wakes the event loop of another thread. A `MessagePort` holds its lock while it does that, so the
 * woken thread often goes back to sleep at once, and it makes an event object each time.
 */
import { writeSync } from 'node:fs'
import { Socket } from 'node:net'
import type { openPipe } from '../../../engine/file/posix.ts'
import { closeDescriptor, duplicate } from '../../../engine/file/posix.ts'

/** Its opener closes it, when both threads are done with it. */
export type WakePipe = ReturnType<typeof openPipe>

/** The pipe never fills: a channel sends one signal for each sleep of its reader. */
const SIGNAL = Buffer.alloc(1)
const READ_BYTES = 16

export function wake({ writeFd }: WakePipe): void {
  writeSync(writeFd, SIGNAL)
}

/** @returns the listener, which has a descriptor of its own until it is destroyed */
export function listenTo({ readFd }: WakePipe, onWake: () => void): Socket {
  const callback = (): boolean => {
    onWake()
    return true
  }
  const onread = { buffer: Buffer.alloc(READ_BYTES), callback }
  return new Socket({ fd: duplicate(readFd), writable: false, onread })
}

export function closePipe({ readFd, writeFd }: WakePipe): void {
  closeDescriptor(readFd)
  closeDescriptor(writeFd)
}
