/**
 * Loaded into a broker with `--import`. It answers each message of its parent with the longest hold
 * of the event loop since the message before, in milliseconds. The first message starts it.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import process from 'node:process'
import { isMainThread } from 'node:worker_threads'
import { NS_PER_MS } from '../../engine/base/units.ts'

/** A hold is overstated by at most this. */
const RESOLUTION_MS = 2

if (isMainThread) {
  const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS })
  process.on('message', (goesOn) => {
    process.send!(delays.max / NS_PER_MS)
    delays.reset()
    if (goesOn === true) delays.enable()
    else delays.disable()
  })
  process.channel?.unref()
}
