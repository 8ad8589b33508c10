/** Entry of the threads that scan the log, one segment at a time. */
import { parentPort, workerData } from 'node:worker_threads'
import { MIB } from '../../engine/base/units.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { scanRun } from '../../engine/log/log-run.ts'
import { LogScanner } from '../../engine/log/log-scanner.ts'
import { ScannedQueues } from '../../engine/log/scanned-queues.ts'
import { JobWord } from '../threads/thread-throttle.ts'
import type { ScanAnswer, ScanSetup } from './scan-log.ts'

const setup: ScanSetup = workerData
const words = new Int32Array(setup.words)
const scanner = new LogScanner(nodeFileSystem(), setup, { checkCrc: true })

/** Reports the progress along with the queues. */
class CountedQueues extends ScannedQueues {
  #uncountedBytes = 0

  override add(from: LogScanner, physicalOffset: number): void {
    super.add(from, physicalOffset)
    this.#uncountedBytes += from.view.totalBytes
    if (this.#uncountedBytes < MIB) return
    const mebibytes = Math.floor(this.#uncountedBytes / MIB)
    Atomics.add(words, JobWord.DONE_MEBIBYTES, mebibytes)
    this.#uncountedBytes -= mebibytes * MIB
  }
}

function scan(startOffset: number): ScanAnswer {
  const queues = new CountedQueues()
  const run = scanRun(scanner, startOffset, setup.limit, queues)
  return { startOffset, run: { ...run, queues: [...queues] } }
}

for (;;) {
  const startOffset = setup.jobs[Atomics.add(words, JobWord.NEXT_JOB, 1)]
  if (startOffset === undefined) break
  parentPort?.postMessage(scan(startOffset))
}
scanner.close()
