/**
 * Names that stand for locked files: abstract sockets on Linux, named pipes on Windows. Only one
 * listener can have a name, and the kernel frees it when that process or thread ends.
 */
import { fstatSync } from 'node:fs'
import process from 'node:process'

/** Versions of Node differ in whether they pad a shorter address, so every name has this length. */
const SOCKET_ADDRESS_BYTES = 108

/** The same for every path that leads to the open file or folder. */
export function lockNameOf(fd: number): string {
  const { dev, ino } = fstatSync(fd, { bigint: true })
  return `agena-lock-${dev}-${ino}`
}

export function socketAddressOf(name: string): string {
  return `\0${name}`.padEnd(SOCKET_ADDRESS_BYTES, '-')
}

/** @returns a function that frees the name; undefined when it is taken, or sockets are forbidden */
export function takeName(name: string): (() => void) | undefined {
  const path = process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : socketAddressOf(name)
  const server = process.getBuiltinModule('node:net').createServer((socket) => socket.destroy())
  // `listening` has the result at once. The event repeats it, or is about an unwanted connection.
  server.on('error', () => undefined)
  server.listen({ path, exclusive: true }).unref()
  return server.listening ? () => void server.close() : undefined
}
