import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { EpochFile, formatEpochs, parseEpochs } from '../../../../net/broker/failover/epoch-file.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

const EPOCHS = [
  { epoch: 7, start: 7000 },
  { epoch: 8, start: 8000 },
]
/** The file that RocketMQ 5.5.0 writes for them. */
const TEXT = '2\n773307083\n7-7000\n8-8000\n'

it('has the text that RocketMQ writes', () => {
  expect(formatEpochs(EPOCHS)).toBe(TEXT)
  expect(parseEpochs(TEXT)).toEqual(EPOCHS)
  const unordered = formatEpochs(EPOCHS.toReversed())
  for (const damaged of [TEXT.replace('7000', '7001'), TEXT.slice(0, -8), unordered, '', 'x']) {
    expect(parseEpochs(damaged), damaged).toBeUndefined()
  }
})

it('begins a prepared epoch without a write, and any other with one', async () => {
  using folder = temporaryFolder('epochs')
  const path = join(folder.path, 'epochFileCheckpoint')
  const file = new EpochFile(folder.path, () => expect.unreachable())
  await file.prepare({ epoch: 7, start: 6000 })
  file.begin(EPOCHS[0]!)
  await file.prepare(EPOCHS[1]!)
  expect(parseEpochs(readFileSync(path, 'utf8'))).toEqual(EPOCHS.slice(0, 1))
  // A write would fail.
  mkdirSync(join(folder.path, 'agena/making-epochFileCheckpoint'))
  file.begin(EPOCHS[1]!)
  expect(readFileSync(path, 'utf8')).toBe(TEXT)
})

it('keeps epochs over a restart, and tells of a damaged file', () => {
  using folder = temporaryFolder('epochs')
  const damaged: string[] = []
  const open = () => new EpochFile(folder.path, (path) => damaged.push(path))
  const file = open()
  expect(file.epochs).toEqual([])
  for (const epoch of EPOCHS) file.begin(epoch)
  const path = join(folder.path, 'epochFileCheckpoint')
  expect(readFileSync(path, 'utf8')).toBe(TEXT)
  expect(open().epochs).toEqual(EPOCHS)
  file.cut(8000)
  expect(open().epochs).toEqual(EPOCHS.slice(0, 1))
  // An epoch without a message goes, and the one before it may go on.
  file.begin({ epoch: 9, start: 8500 })
  file.cut(8500)
  file.begin({ epoch: 7, start: 7000 })
  expect(file.epochs).toEqual(EPOCHS.slice(0, 1))
  expect(damaged).toEqual([])
  writeFileSync(path, 'x')
  expect(open().epochs).toEqual([])
  expect(damaged).toEqual([path])
})

it('forgets an epoch whose records never reached the log when the next one begins', () => {
  using folder = temporaryFolder('epochs')
  const file = new EpochFile(folder.path, () => expect.unreachable())
  for (const epoch of EPOCHS) file.begin(epoch)
  file.begin({ epoch: 9, start: 7500 })
  expect(file.epochs).toEqual([EPOCHS[0], { epoch: 9, start: 7500 }])
})

it.each([
  { epoch: 7, start: 9000 },
  { epoch: 9, start: -1 },
])("rejects a master's epoch $epoch from offset $start", (epoch) => {
  using folder = temporaryFolder('epochs')
  const file = new EpochFile(folder.path, () => expect.unreachable())
  for (const known of EPOCHS) file.begin(known)
  const rejection = expect.objectContaining({ code: 'REPLICATION_LOG_DIFFERS' })
  expect(() => file.begin(epoch)).toThrow(rejection)
  expect(file.epochs).toEqual(EPOCHS)
})

it('lets no epoch continue until a failed cut is saved', () => {
  using folder = temporaryFolder('epochs')
  const open = () => new EpochFile(folder.path, () => expect.unreachable())
  const file = open()
  for (const epoch of EPOCHS) file.begin(epoch)
  const obstacle = join(folder.path, 'agena/making-epochFileCheckpoint')
  mkdirSync(obstacle)
  expect(() => file.cut(8000)).toThrow('cannot write')
  expect(() => file.begin(EPOCHS[0]!)).toThrow('cannot write')
  rmdirSync(obstacle)
  file.begin(EPOCHS[0]!)
  expect(open().epochs).toEqual(EPOCHS.slice(0, 1))
})
