import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { sendMessages } from './loads/bench-command.ts'
import { measureClient } from './loads/client-load.ts'
import type { VersusOptions } from './options.ts'
import type { RowOutcome } from './outcome.ts'
import type { ClientWork, Row } from './row.ts'
import { runRounds } from './run-rounds.ts'
import type { SideName } from './sides/side.ts'
import { startSide, warmUp } from './sides/start-side.ts'

/** Enough to create the topics. */
const SEND_FILL_COUNT = 1000

/** Measures our client and the Java client alternately, with the same broker of ours. */
export async function runClientRow(
  row: Row,
  work: ClientWork,
  options: VersusOptions,
): Promise<RowOutcome> {
  const directory = join(options.directory, 'clients')
  const side = await startSide('Agena', directory, { flush: 'async' }, options)
  try {
    await warmUp(side, options)
    const count = work.kind === 'consume' ? work.messageCount : SEND_FILL_COUNT
    const shape = { size: work.bodyBytes, count }
    await sendMessages(
      side,
      Object.entries(shape).map(([name, value]) => `--${name}=${value}`),
    )
    const times = { ...options, scratch: join(directory, 'java') }
    return await runRounds(row, options, (contender) =>
      measureClient(contender as SideName, work, side, times),
    )
  } finally {
    await side.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}
