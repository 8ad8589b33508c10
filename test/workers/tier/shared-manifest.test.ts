/** Goal: a mistake of the writer never reaches the tier, and corruption there is no assertion. */
import { existsSync, mkdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AssertionFailure } from '../../../engine/base/assert.ts'
import { StoreError } from '../../../engine/base/errors.ts'
import {
  emptyHistory,
  FORMAT_KEY,
  type LogPiece,
  type ManifestDraft,
  manifestKey,
} from '../../../engine/tier/manifest.ts'
import { waitForLeaseExpiry } from '../../../workers/tier/lease.ts'
import { FolderStore } from '../../../workers/tier/objects/folder-store.ts'
import { SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const writer = { term: 2, token: 't', storeId: 's', generation: 1, epoch: 0, place: 'here' }
const EMPTY = { storeId: 's', writer, history: emptyHistory(0, 4096) }
const MOMENT = { takenMs: 0, localOffset: 0, neededOffset: 0, isReplicated: false }

function piece(id: string, startOffset: number, endOffset: number): LogPiece {
  return { id, startOffset, endOffset, crc: 0, first: [startOffset, 0], last: [startOffset, 0] }
}

test.each<[string, Partial<ManifestDraft>]>([
  ["its writer's term", { tail: [piece('1-3', 0, 300)] }],
  ['not named again', { tail: [piece('2-1', 0, 100)] }],
  ['continues', { tail: [piece('2-2', 0, 200), piece('2-3', 300, 400)] }],
  ['no newer', { progress: { ...MOMENT, id: '2-3', digest: '', endOffset: 201 } }],
])('a manifest that breaks a rule is not written: %s', async (rule, change) => {
  using folder = temporaryFolder('manifest')
  const objects = new FolderStore(folder.path)
  const shared = new SharedManifest(objects)
  shared.serial = 1
  const commit = (manifest: ManifestDraft) => shared.commit(() => Promise.resolve(manifest))
  await commit({ ...EMPTY, tail: [piece('2-1', 0, 100)] })
  shared.serial = 2
  await commit({ ...EMPTY, tail: [piece('2-2', 0, 200)] })
  const saved = shared.value!
  const failed = commit({ ...saved, ...change })
  await expect(failed).rejects.toThrow(AssertionFailure)
  await expect(failed).rejects.toThrow(rule)
  expect(await new SharedManifest(objects).load()).toEqual(saved)
})

test.each([FORMAT_KEY, manifestKey(1)])('a corrupt %s has a code', async (key) => {
  using folder = temporaryFolder('manifest')
  const objects = new FolderStore(folder.path)
  await objects.create(key, Buffer.from('{"tail":[]}'))
  const loaded = new SharedManifest(objects).load()
  await expect(loaded).rejects.toMatchObject({ code: 'STORE_TIER_CORRUPT' })
})

test('a writer that has slept through the deletion of its next number is deposed', async () => {
  using folder = temporaryFolder('manifest')
  const objects = new FolderStore(folder.path)
  const [sleeper, successor] = [new SharedManifest(objects), new SharedManifest(objects)]
  const commit = (shared: SharedManifest) => shared.commit(async () => ({ ...EMPTY, tail: [] }))
  await commit(sleeper)
  await successor.load()
  for (const number of [1, 2]) {
    await commit(successor)
    await objects.delete(manifestKey(number))
  }
  await expect(commit(sleeper)).rejects.toMatchObject({ code: 'STORE_TIER_FENCED' })
  expect(await sleeper.load()).toEqual(successor.value)
})

test.each(['missing', 'empty'])('a folder that is unmounted and %s gets no tier', async (kind) => {
  using folder = temporaryFolder('manifest')
  const root = join(folder.path, 'tier')
  const shared = new SharedManifest(new FolderStore(root))
  const commit = () => shared.commit(async () => ({ ...EMPTY, tail: [piece('2-1', 0, 100)] }))
  await commit()
  renameSync(root, `${root}-away`)
  if (kind === 'empty') mkdirSync(root)
  await expect(commit()).rejects.toThrow(StoreError)
  await expect(shared.settle().then(() => shared.load())).rejects.toThrow(StoreError)
  expect(existsSync(root)).toBe(kind === 'empty')
})

test('a lease that is corrupt, or older than any clock says, does not count as ended', async () => {
  using folder = temporaryFolder('manifest')
  class Answered extends FolderStore {
    override get = async () => ({ bytes: Buffer.from('{"renewedMs":17'), version: '' })
  }
  const objects = new Answered(folder.path)
  const ended = waitForLeaseExpiry(objects, writer, 'the tier')
  await expect(ended).rejects.toMatchObject({ code: 'STORE_TIER_FENCED' })
})
