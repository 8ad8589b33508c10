import { randomFillSync } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, constants, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { pid } from 'node:process'
import { systemErrorCode } from '../../../../engine/base/errors.ts'
import { performance, sleep } from '../../../../engine/base/real-timers.ts'
import { GIB, KIB, US_PER_MS } from '../../../../engine/base/units.ts'
import { nodeFileSystem } from '../../../../engine/file/node-file-system.ts'
import { probeSync } from '../../load/sync-probe.ts'
import type { Cleanup } from '../cleanup.ts'
import { GeneratorProcess } from '../generator/generator-process.ts'
import { medianOf } from '../statistics.ts'

declare const WebAssembly: {
  readonly Memory: new (pages: { readonly initial: number }) => { readonly buffer: ArrayBuffer }
}

/** The limits of a host without a broker. Times are medians unless they are named otherwise. */
export interface HostLimits {
  /** Throughput of one file that is written past the page cache. */
  readonly writeBytesPerSecond: number
  /** A write of 4 KiB to allocated blocks with `fdatasync`, back to back. */
  readonly syncP50Us: number
  readonly syncP99Us: number
  /**
   * An `fdatasync` of 1 KiB in new blocks after a pause, when disk and cores have gone to sleep.
   */
  readonly restedSyncUs: number
  /** A few bytes to another Node process over loopback TCP, and back. */
  readonly roundTripUs: number
}

/** WebAssembly pages of 64 KiB in each write. */
const WRITE_PAGE_COUNT = 64
const TRIP_BYTES = 300
const SYNC_COUNT_MAX = 500

/** @param probeMs longest time of each probe */
export async function measureHostLimits(
  directory: string,
  probeMs: number,
  cleanup: Cleanup,
): Promise<HostLimits> {
  const { p50Us: syncP50Us, p99Us: syncP99Us } = probeSync(directory)
  return {
    syncP50Us,
    syncP99Us,
    restedSyncUs: await restedSyncUs(directory, probeMs),
    roundTripUs: await roundTripUs(probeMs, cleanup),
    writeBytesPerSecond: sequentialWriteRate(directory, probeMs),
  }
}

/** Writes and syncs a file until it has a GiB, or for `durationMs`. Returns bytes a second. */
function sequentialWriteRate(directory: string, durationMs: number): number {
  // O_DIRECT needs an aligned buffer, and only WebAssembly's memory is one.
  const block = new Uint8Array(new WebAssembly.Memory({ initial: WRITE_PAGE_COUNT }).buffer)
  // A file system that compresses would not write zeros.
  randomFillSync(block)
  const fd = openUnlinked(directory, constants.O_DIRECT)
  try {
    const startMs = performance.now()
    let bytes = 0
    do bytes += writeSync(fd, block)
    while (bytes < GIB && performance.now() - startMs < durationMs)
    fdatasyncSync(fd)
    return (bytes * 1000) / (performance.now() - startMs)
  } finally {
    closeSync(fd)
  }
}

/** Opens a file that disappears with this process. It omits `flags` where they are unsupported. */
function openUnlinked(directory: string, flags = 0): number {
  const path = join(directory, `.agena-probe-${pid}`)
  const create = constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC
  try {
    return openSync(path, create | flags)
  } catch (error) {
    if (systemErrorCode(error) !== 'EINVAL') throw error
    return openSync(path, create)
  } finally {
    rmSync(path, { force: true })
  }
}

async function roundTripUs(durationMs: number, cleanup: Cleanup): Promise<number> {
  const server = createServer({ noDelay: true }).listen(0, '127.0.0.1')
  try {
    await once(server, 'listening')
    await using peer = new GeneratorProcess(cleanup)
    const [[socket]] = await Promise.all([
      once(server, 'connection') as Promise<[Socket]>,
      peer.call('echo', (server.address() as AddressInfo).port),
    ])
    const samplesMs = await tripsMs(socket, durationMs)
    socket.destroy()
    // V8 compiles the code during the first half.
    return medianOf(samplesMs.slice(samplesMs.length >> 1)) * US_PER_MS
  } finally {
    server.close()
  }
}

/** Sends the next bytes when the last ones are back. */
function tripsMs(socket: Socket, durationMs: number): Promise<number[]> {
  const bytes = Buffer.alloc(TRIP_BYTES)
  const samplesMs: number[] = []
  let sentMs = performance.now()
  const endMs = sentMs + durationMs
  socket.write(bytes)
  return new Promise((resolve, reject) => {
    socket.on('error', reject)
    socket.on('end', () => reject(new Error('the echo process has closed its connection')))
    socket.on('data', () => {
      const nowMs = performance.now()
      samplesMs.push(nowMs - sentMs)
      sentMs = nowMs
      if (nowMs < endMs) socket.write(bytes)
      else resolve(samplesMs)
    })
  })
}

async function restedSyncUs(directory: string, durationMs: number): Promise<number> {
  const fd = openUnlinked(directory)
  try {
    nodeFileSystem().allocate(fd, 0, SYNC_COUNT_MAX * KIB, false)
    fdatasyncSync(fd)
    const samplesMs: number[] = []
    const endMs = performance.now() + durationMs
    do {
      await sleep(1)
      writeSync(fd, Buffer.alloc(KIB, 1), 0, KIB, samplesMs.length * KIB)
      const startMs = performance.now()
      fdatasyncSync(fd)
      samplesMs.push(performance.now() - startMs)
    } while (samplesMs.length < SYNC_COUNT_MAX && performance.now() < endMs)
    return medianOf(samplesMs) * US_PER_MS
  } finally {
    closeSync(fd)
  }
}
