import { performance } from '../../engine/base/real-timers.ts'
import { MIB, SECOND_MS } from '../../engine/base/units.ts'
import { byteText } from '../../engine/base/written-units.ts'

/** Shows on standard error how many of the bytes to read are done. */
export interface ByteProgress {
  readonly show: (doneBytes: number, totalBytes: number) => void
  readonly end: () => void
}

const LINE_EVERY_MS = 2000

/** @param form `bar` becomes `lines` where standard error is no terminal */
export async function createByteProgress(
  stream: NodeJS.WriteStream,
  name: string,
  form: 'bar' | 'lines' | 'nothing',
): Promise<ByteProgress> {
  if (form === 'nothing') return { show: () => undefined, end: () => undefined }
  if (form === 'bar' && stream.isTTY) return createBar(stream, name)
  return createLines((line) => stream.write(`${line}\n`), name)
}

/** Returns the speed since the start as a text. */
function rateSince(startMs: number): (doneBytes: number) => string {
  return (doneBytes) => {
    const perSecond = (doneBytes * SECOND_MS) / Math.max(1, performance.now() - startMs)
    return `${(perSecond / MIB).toFixed(0)} MiB/s`
  }
}

async function createBar(stream: NodeJS.WriteStream, name: string): Promise<ByteProgress> {
  const rate = rateSince(performance.now())
  const { SingleBar, Presets } = await import('cli-progress')
  const format = `${name} {bar} {percentage}% {text}`
  const bar = new SingleBar({ stream, format, hideCursor: true }, Presets.shades_classic)
  bar.start(1, 0, { text: '' })
  return {
    show: (doneBytes, totalBytes) => {
      bar.setTotal(Math.max(1, totalBytes))
      bar.update(doneBytes, { text: `of ${byteText(totalBytes)}, ${rate(doneBytes)}` })
    },
    end: () => bar.stop(),
  }
}

/** Shows the progress as lines, one every two seconds. */
export function createLines(write: (line: string) => void, name: string): ByteProgress {
  let lineMs = performance.now()
  const rate = rateSince(lineMs)
  return {
    show: (doneBytes, totalBytes) => {
      if (performance.now() - lineMs < LINE_EVERY_MS) return
      lineMs = performance.now()
      const done = `${byteText(doneBytes)} of ${byteText(totalBytes)}`
      write(`${name} ${done}, ${rate(doneBytes)}`)
    },
    end: () => undefined,
  }
}
