import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { sendMessages } from './loads/bench-command.ts'
import type { Sample } from './measures/metrics.ts'
import type { VersusOptions } from './options.ts'
import type { Work } from './row.ts'
import type { SideName } from './sides/side.ts'
import { startSample, startSide } from './sides/start-side.ts'

type StartWork = Extract<Work, { kind: 'start' }>

/** Measures how long a broker takes to start after a clean stop, and its anonymous memory then. */
export async function measureStart(
  name: SideName,
  { messageCount, words }: StartWork,
  options: VersusOptions,
): Promise<Sample> {
  const directory = join(options.directory, 'start')
  try {
    if (messageCount > 0)
      await fill(name, [...words, '--count', String(messageCount)], directory, options)
    const side = await startSide(name, directory, { flush: 'async' }, options)
    try {
      return startSample(side)
    } finally {
      await side.kill()
    }
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

async function fill(
  name: SideName,
  words: readonly string[],
  directory: string,
  options: VersusOptions,
): Promise<void> {
  const side = await startSide(name, directory, { flush: 'async' }, options)
  try {
    await sendMessages(side, words)
  } finally {
    await side.stop()
  }
}
