/** Java's clients and mqadmin read history from a broker that has come back from its tier. */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { startAgena } from './agena-peers.ts'
import { describeAgenaAlone } from './lane.ts'
import { contents, numbered, Suite } from './suite.ts'
import { waitFor } from './wait-for.ts'

const TIMEOUT_MS = 180_000
const SETTINGS = { mappedFileSizeCommitLog: '16384', tierLocalBytesMax: '1' }

describeAgenaAlone('a broker that has lost its disk', () => {
  const suite = new Suite('agena', {}, (options) =>
    startAgena({ ...options, settings: { ...SETTINGS, tier: join(options.scratch, 'tier') } }),
  )

  test(
    'serves its history by offset and by time',
    async () => {
      const topic = 'History'
      const [early, late] = [numbered('早', 150), numbered('晚', 150)]
      await suite.createTopic(topic, 1)
      await suite.produce(topic, early)
      const betweenMs = Date.now() + 1
      await waitFor('a later time', async () => Date.now() > betweenMs)
      await suite.produce(topic, late)
      await suite.cluster.stop()
      await rm(suite.cluster.dataDirectory, { recursive: true })
      await suite.reopen()
      const [first] = await readdir(join(suite.cluster.dataDirectory, 'commitlog'))
      expect(Number(first)).toBeGreaterThanOrEqual(3 * 16_384)

      const consumer = await suite.startConsumer({ topic, group: 'G-history' })
      expect(contents(await suite.finishConsumer(consumer, 300))).toEqual(
        contents([...early, ...late]),
      )
      const { stdout } = await suite.admin('printMsg', '-t', topic, '-b', String(betweenMs))
      const offsets = [...stdout.matchAll(/queueOffset=(\d+)/g)].map(([, one]) => Number(one))
      expect(offsets).toEqual(late.map((_, index) => 150 + index))
    },
    TIMEOUT_MS,
  )
})
