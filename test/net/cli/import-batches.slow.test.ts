import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { importMessages } from '../../../net/cli/transfer/import-messages.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

test('an import holds only a few large messages at a time', async () => {
  using folder = temporaryFolder()
  const line = `${JSON.stringify({ topic: 'T', body: 'x'.repeat(2_200_000) })}\n`
  const counts: number[] = []
  const onAppended = (count: number) => void counts.push(count)
  await importMessages(Readable.from(Array(5).fill(line)), folder.path, undefined, { onAppended })
  expect(counts).toEqual([2, 4, 5])
})
