/** Features of Linux that other systems lack. Tests that need one are skipped without it. */
import { existsSync } from 'node:fs'
import { networkInterfaces } from 'node:os'

export const isLinux = process.platform === 'linux'

export const hasProc = existsSync('/proc/self/stat')

/** On Linux, `process.memoryUsage` reads /proc. */
export const hasMemoryUsage = hasProc || !isLinux

/** Whether 127.0.0.2 and the following addresses are local. macOS has only 127.0.0.1. */
export const hasLoopbackRange =
  isLinux && (networkInterfaces()['lo'] ?? []).some(({ cidr }) => cidr === '127.0.0.1/8')
