import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { HoldReport } from '../../../../net/broker/retention/hold-report.ts'
import { Holds } from '../../../../workers/retention/holds.ts'
import type { ThreadedStore } from '../../../../workers/store/threaded-store.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

test('a hold that should be brief is shown once it lasts, with a way out', async () => {
  using folder = temporaryFolder('hold')
  const holds = new Holds()
  const layout = { work: folder.path } as ThreadedStore['layout']
  const report = new HoldReport({ store: { holds, layout }, logger: silentLogger })
  const rowsAt = (nowMs: number, endOffset: number) => {
    holds.find({ startOffset: 0, endOffset }, 'only', 'expired')
    report.everySecond(nowMs)
    return report.runtimeRows()
  }
  holds.add('timers')
  expect(rowsAt(50_000, 100)).toEqual([])
  expect(rowsAt(60_000, 100)).toEqual([
    ['logHold', expect.stringMatching(/waits for timers: if that lasts on a slave/)],
  ])
  holds.local = undefined
  expect(rowsAt(61_000, 200)).toEqual([])
  holds.inTier = { owner: 'groups', endOffset: 50, reason: 'a group lags' }
  expect(rowsAt(62_000, 300)).toEqual([['logHold', 'in the tier, a group lags']])
  await report.tables[0]!.save()
})
