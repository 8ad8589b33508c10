import { expect, test } from 'vitest'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import {
  COMMIT,
  endHalf,
  OP_TOPIC,
  ROLLBACK,
  readQueue,
  sendHalf,
} from '../../../helpers/transactions.ts'

test('a stop repeats the decisions after an open transaction for RocketMQ 4', async () => {
  using folder = temporaryFolder('single-ops')
  {
    await using running = await RunningStandalone.start({}, { dataDirectory: folder.path })
    for (const decision of [COMMIT, undefined, COMMIT, ROLLBACK]) {
      const half = await sendHalf(running, 'x')
      if (decision !== undefined) await endHalf(running, half, decision)
    }
  }
  await using running = await RunningStandalone.start({}, { dataDirectory: folder.path })
  const bodies = (await readQueue(running, OP_TOPIC)).map(({ body }) => body.toString())
  expect(bodies.filter((body) => !body.includes(','))).toEqual(['2', '3'])
})
