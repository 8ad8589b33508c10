/**
 * Goal: after a power loss, an export has the messages that the next start finds.
 * Method: each state that a loss leaves on the simulated disk is copied to a real folder.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { type FileSystem, readWholeFile } from '../../engine/file/file-system.ts'
import { nodeFileSystem } from '../../engine/file/node-file-system.ts'
import { messagesOf } from '../../net/cli/transfer/export-topic.ts'
import { FAILED_SEEDS } from '../helpers/failed-seeds.ts'
import { firstSeed } from '../helpers/rotation.ts'
import { SteppedStore } from '../helpers/stepped-store.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { OPTIONS, PowerLossRun, ROOT, TOPICS } from './power-loss/power-loss-run.ts'

function copyOut(disk: FileSystem, source: string, target: string): void {
  mkdirSync(target)
  for (const name of disk.list(source)) {
    const [from, to] = [`${source}/${name}`, join(target, name)]
    if (disk.isDirectory(from)) copyOut(disk, from, to)
    else writeFileSync(to, readWholeFile(disk, from)!)
  }
}

async function exported(directory: string): Promise<string[]> {
  const places: string[] = []
  for (const topic of TOPICS) {
    const request = { directory, topic, queueId: undefined, from: undefined, to: undefined }
    try {
      for await (const { queueId, queueOffset, physicalOffset } of messagesOf(request)) {
        places.push(`${topic} ${queueId}:${queueOffset} at ${physicalOffset}`)
      }
    } catch (error) {
      if (systemErrorCode(error) !== 'TRANSFER_TOPIC_UNKNOWN') throw error
    }
  }
  return places
}

const seeds = [...FAILED_SEEDS['power-loss-export'], firstSeed()]
test.each(seeds)('an export needs no start, with AGENA_SEED=%i', async (seed) => {
  using folder = temporaryFolder('export')
  let count = 0
  const onLoss = (disk: FileSystem) => {
    if (disk.list(`${ROOT}/commitlog`).length > 0)
      copyOut(disk, ROOT, join(folder.path, `${count++}`))
  }
  new PowerLossRun({ seed, crashes: 30, onLoss }).run()
  for (const name of readdirSync(folder.path)) {
    const directory = join(folder.path, name)
    const before = await exported(directory)
    new SteppedStore(nodeFileSystem(), directory, OPTIONS).close()
    expect(before, `loss ${name}`).toEqual(await exported(directory))
  }
})

test.each([0, 2])(
  'an export passes over queue %i, of which only an empty file is left',
  async (lostId) => {
    using folder = temporaryFolder('export')
    const stepped = new SteppedStore(nodeFileSystem(), folder.path, OPTIONS)
    stepped.append({ topic: 'A', queueId: 1, body: 'kept' })
    stepped.close()
    const { abort, consumeQueue } = stepped.store.layout
    const lost = join(consumeQueue, 'A', `${lostId}`)
    mkdirSync(lost)
    for (const path of [abort, join(lost, '0'.repeat(20))]) writeFileSync(path, '')
    expect(await exported(folder.path)).toEqual(['A 1:0 at 0'])
  },
)
