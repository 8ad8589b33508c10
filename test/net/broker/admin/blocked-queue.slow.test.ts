import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { problemCodes } from '../../../helpers/problem-codes.ts'
import { pullFields, RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const clock = clockOfFile()

test('a broker is unhealthy for as long as pulls fail at a corrupt record', async () => {
  using folder = temporaryFolder('blocked')
  const start = () => RunningStandalone.start({}, { dataDirectory: folder.path })
  {
    await using first = await start()
    for (const body of ['will rot', 'whole']) {
      await first.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from(body))
    }
  }
  const path = join(folder.path, 'commitlog', '0'.repeat(20))
  const segment = readFileSync(path)
  segment.write('W', segment.indexOf('will rot'))
  writeFileSync(path, segment)
  await using running = await start()
  const problems = () => problemCodes(running.server.broker.healthChecks())
  expect(problems()).not.toContain('QUEUE_BLOCKED')
  const { remark } = await running.ask(RequestCode.PULL_MESSAGE, pullFields('Orders'))
  expect(remark).toContain('is corrupt')
  expect(problems()).toContain('QUEUE_BLOCKED')
  await clock.skip(61_000)
  expect(problems()).not.toContain('QUEUE_BLOCKED')
})
