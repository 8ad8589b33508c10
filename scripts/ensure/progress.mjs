import { spawn } from 'node:child_process'
import { once } from 'node:events'
import process from 'node:process'
import { text } from 'node:stream/consumers'
import { EnsureError } from './ensure-error.mjs'

/**
 * Announces a step on standard error; standard output belongs to the module that runs next. A
 * terminal also shows the seconds as they pass.
 */
export async function step(title, work) {
  const { stderr } = process
  if (!stderr.isTTY) {
    stderr.write(`agena: ${title}\n`)
    return work()
  }
  const startMs = performance.now()
  const show = () => {
    stderr.write(`\ragena: ${title}, ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
  }
  const timer = setInterval(show, 100)
  try {
    return await work()
  } finally {
    clearInterval(timer)
    show()
    stderr.write('\n')
  }
}

/** Runs a program as a {@link step}, and collects its output. */
export function programStep(title, [command, ...words], cwd) {
  return step(title, async () => {
    const child = spawn(command, words, { cwd, stdio: ['ignore', 'pipe', 'pipe'] })
    const ended = once(child, 'close').catch((error) => {
      throw new EnsureError(`${command} did not start: ${error.message}`)
    })
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), ended])
    return { status: child.exitCode, signal: child.signalCode, stdout, stderr }
  })
}
