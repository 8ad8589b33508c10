import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ConfirmedMark } from '../../../../net/broker/failover/confirmed-mark.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

test('the recent offset counts after a kill, but not after a restart of the machine', async () => {
  using folder = temporaryFolder()
  mkdirSync(join(folder.path, 'agena'))
  const offsets = () => [true, false].map((same) => new ConfirmedMark(folder.path, same).offset)
  const mark = new ConfirmedMark(folder.path, true)
  mark.raise(500)
  await mark.saveEarlier()
  mark.raise(12_000)
  await Promise.all([mark.saveEarlier(), mark.saveRecent()])
  expect(offsets()).toEqual([12_000, 500])
  await mark.lower(700)
  expect(offsets()).toEqual([700, 700])
  // As the manual says, to give up these messages.
  rmSync(join(folder.path, 'agena/confirmed-offset'))
  expect(offsets()).toEqual([0, 0])
})
