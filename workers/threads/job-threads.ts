/**
 * Runs threads that share a list of jobs. Each takes the next job until none is left, and then
 * ends.
 */
import { spareThreadsMax, usableCores } from '../../engine/base/host.ts'
import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'
import { runThread } from '../../engine/base/supervised-thread.ts'
import { MIB } from '../../engine/base/units.ts'
import { threadScript } from './thread-script.ts'
import { JobWord } from './thread-throttle.ts'

const PROGRESS_MS = 200

/** Data that every thread starts with. */
export interface JobSetup {
  /** Each job is taken by the next free thread. */
  readonly jobs: readonly unknown[]
  /** Words that the threads share, see {@link JobWord}. */
  readonly words: SharedArrayBuffer
}

export interface JobOptions {
  /** Name of the threads' script, see {@link threadScript}. */
  readonly script: string
  readonly totalBytes: number
  /** Called a few times a second with the number of bytes read so far and in total. */
  readonly onProgress: ((doneBytes: number, totalBytes: number) => void) | undefined
}

/** One thread for each core and job, as far as the host has room. */
export function jobThreadCount(jobs: readonly unknown[]): number {
  return Math.max(1, Math.min(Math.ceil(usableCores()), 1 + spareThreadsMax(), jobs.length))
}

/**
 * Returns the answers of all threads once all have ended.
 * @throws the error with which a thread ended
 */
export async function runJobs<Answer>(
  setup: JobSetup,
  { script, totalBytes, onProgress }: JobOptions,
): Promise<Answer[]> {
  const words = new Int32Array(setup.words)
  const timer = setInterval(() => {
    // Bytes that are read twice count twice, so cap the progress.
    const doneBytes = Atomics.load(words, JobWord.DONE_MEBIBYTES) * MIB
    onProgress?.(Math.min(doneBytes, totalBytes), totalBytes)
  }, PROGRESS_MS)
  try {
    const threadCount = jobThreadCount(setup.jobs)
    const answers = Array.from({ length: threadCount }, (): Answer[] => [])
    const run = (own: Answer[]) => runThread(threadScript(script), setup, (one) => own.push(one))
    await Promise.all(answers.map(run))
    onProgress?.(totalBytes, totalBytes)
    return answers.flat()
  } finally {
    clearInterval(timer)
  }
}
