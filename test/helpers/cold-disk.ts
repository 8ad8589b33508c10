import { onTestFinished, vi } from 'vitest'
import { PAGE_BYTES } from '../../engine/base/units.ts'
import { LoadPipeline, type LoadReport } from '../../workers/read/load-pipeline.ts'
import type { FileRanges } from '../../workers/read/load-plan.ts'
import type { SteppedStore } from './stepped-store.ts'

/** Longer than a reader relies on anything that it has found in memory. */
const FORGOTTEN_MS = 120_000
let nowMs = performance.now()

/** Evicts the first segment of a store, and stops the clock until the test ends. */
export function coldDisk({ store }: SteppedStore, badOffset?: number) {
  const { region } = store.log.segments.first!
  const pages = new Uint8Array(region.bytes.length / PAGE_BYTES)
  const pagesOf = (start: number, lengthBytes: number) =>
    pages.subarray(start / PAGE_BYTES, Math.ceil((start + lengthBytes) / PAGE_BYTES))
  region.isResident = (start, lengthBytes) => !pagesOf(start, lengthBytes).includes(0)
  const letReadersForget = () => void (nowMs += FORGOTTEN_MS)
  letReadersForget()
  const now = vi.spyOn(performance, 'now').mockImplementation(() => nowMs)
  onTestFinished(() => now.mockRestore())
  const disk = {
    open: () => 0,
    close() {},
    has: () => true,
    announce() {},
    sweep() {},
    map: () => false,
    read({ position, lengthBytes }: { position: number; lengthBytes: number }) {
      pagesOf(position, lengthBytes).fill(1)
      if (badOffset !== undefined) pagesOf(badOffset, 1).fill(0)
      if (!region.isResident(position, lengthBytes)) throw new Error('a bad sector')
      return true
    },
  }
  return {
    letReadersForget,
    /** Runs the loader's pipeline to its end. */
    load(file: FileRanges) {
      let report!: LoadReport
      const pipeline = new LoadPipeline(disk, (own) => (report = own))
      pipeline.add({ id: 0, files: [{ ...file, mapped: region.bytes }] })
      while (pipeline.step());
      return report
    },
  }
}
