/** Goal: a mistake of the writer never reaches the tier, and corruption there is no assertion. */
import { expect, test } from 'vitest'
import { AssertionFailure } from '../../../engine/base/assert.ts'
import {
  emptyHistory,
  type LogPiece,
  leaseKey,
  MANIFEST_FORMAT,
  MANIFEST_KEY,
  type Manifest,
} from '../../../engine/tier/manifest.ts'
import { outwaitLease } from '../../../workers/tier/lease.ts'
import { FolderStore } from '../../../workers/tier/objects/folder-store.ts'
import { SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const writer = { term: 2, token: 't', storeId: 's', generation: 1, epoch: 0, place: 'here' }
const EMPTY = { format: MANIFEST_FORMAT, storeId: 's', writer, history: emptyHistory(0, 4096) }
const MOMENT = { takenMs: 0, localOffset: 0, neededOffset: 0, isReplicated: false }

function piece(id: string, startOffset: number, endOffset: number): LogPiece {
  return { id, startOffset, endOffset, crc: 0, first: [startOffset, 0], last: [startOffset, 0] }
}

test.each<[string, Partial<Manifest>]>([
  ["its writer's term", { tail: [piece('1-3', 0, 300)] }],
  ['not named again', { tail: [piece('2-1', 0, 100)] }],
  ['continues', { tail: [piece('2-2', 0, 200), piece('2-3', 300, 400)] }],
  ['no newer', { progress: { ...MOMENT, id: '2-3', digest: '', endOffset: 201 } }],
])('a manifest that breaks a rule is not written: %s', async (rule, change) => {
  using folder = temporaryFolder('manifest')
  const objects = new FolderStore(folder.path)
  const shared = new SharedManifest(objects)
  const commit = (manifest: Manifest) => shared.commit(() => Promise.resolve(manifest))
  await commit({ ...EMPTY, tail: [piece('2-1', 0, 100)] })
  await commit({ ...EMPTY, tail: [piece('2-2', 0, 200)] })
  const saved = shared.value!
  const failed = commit({ ...saved, ...change })
  await expect(failed).rejects.toThrow(AssertionFailure)
  await expect(failed).rejects.toThrow(rule)
  expect(await new SharedManifest(objects).load()).toEqual(saved)
})

test('a corrupt manifest has a code', async () => {
  using folder = temporaryFolder('manifest')
  const objects = new FolderStore(folder.path)
  await objects.replace(MANIFEST_KEY, Buffer.from('{"tail":[]}'), undefined)
  const loaded = new SharedManifest(objects).load()
  await expect(loaded).rejects.toMatchObject({ code: 'STORE_TIER_CORRUPT' })
})

test('a corrupt lease does not count as ended', async () => {
  using folder = temporaryFolder('manifest')
  class Renewed extends FolderStore {
    override versionOf = () => Promise.resolve('renewed')
  }
  const objects = new Renewed(folder.path)
  await objects.put(leaseKey(writer.term), Buffer.from('{"renewedMs":17'))
  const ended = outwaitLease(objects, writer, 'the tier')
  await expect(ended).rejects.toMatchObject({ code: 'STORE_TIER_FENCED' })
})
