/**
 * Goal: both brokers can read each other's `consumerFilter.json`, which stores SQL92 filters.
 * Method: a Java broker starts with Agena's file, gets the same filters from consumers of other
 * groups, and rewrites the file when it stops. It leaves out entries that it does not recognize.
 */
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { silentLogger } from '../../engine/base/logger.ts'
import { ConsumerFilters } from '../../net/broker/filter/consumer-filters.ts'
import { SubscriptionData } from '../../net/protocol/heartbeat.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { startJavaBroker } from './java-peers.ts'
import { describeWithJava } from './lane.ts'
import { Suite } from './suite.ts'

const TOPIC = 'Kept'
/** Each of them matches {@link MESSAGE}. */
const EXPRESSIONS = [
  "amount > 3 AND name <> 'it''s'",
  ...(isLong
    ? ["name IN ('x', '订单', '\"quoted\"')", 'amount BETWEEN 1.5 AND 9 OR a IS NULL']
    : []),
]
const MESSAGE = { body: 'wanted', properties: { amount: '5', name: 'x' } }
const FILTERS = EXPRESSIONS.map((expression, at) => ({
  expression,
  agenaGroup: `G-agena-${at}`,
  javaGroup: `G-java-${at}`,
}))

type Members = Readonly<Record<string, unknown>>

describeWithJava('consumerFilter.json', () => {
  let config: string
  let written: Readonly<Record<string, Members>>
  const suite = new Suite('java', {}, async (options) => {
    config = join(options.scratch, 'store/config')
    await mkdir(config, { recursive: true })
    for (const { agenaGroup, expression } of FILTERS) await save(config, agenaGroup, expression, 1)
    written = await filtersIn(config)
    return startJavaBroker(options)
  })

  beforeAll(async () => {
    await suite.createTopic(TOPIC, 1)
    await suite.produce(TOPIC, [MESSAGE])
    for (const { javaGroup, expression } of FILTERS) {
      await suite.consume({ topic: TOPIC, group: javaGroup, sql: expression }, 1)
    }
    await suite.cluster.stop()
  })

  describe.each(FILTERS)('with $expression', ({ agenaGroup, javaGroup, expression }) => {
    test('of Agena is kept by a Java broker', async () => {
      expect(written[agenaGroup]).toMatchObject({ expression })
      expect((await filtersIn(config))[agenaGroup]).toEqual(written[agenaGroup])
    })

    test('of a Java broker is read by Agena', () => {
      const filters = new ConsumerFilters(config, silentLogger)
      for (const group of [agenaGroup, javaGroup]) {
        expect(filters.get(TOPIC, group)?.data.expression).toBe(expression)
      }
    })

    test('of a Java broker has the same content as Agena’s', async () => {
      const java = (await filtersIn(config))[javaGroup]
      await save(suite.scratch, javaGroup, expression, Number(java?.['clientVersion']))
      const times = { bornTime: expect.any(Number), deadTime: expect.any(Number) }
      expect(java).toEqual({ ...(await filtersIn(suite.scratch))[javaGroup], ...times })
    })
  })
})

/** Adds the filter of a group whose consumer has left to the file in a folder. */
async function save(folder: string, group: string, subString: string, subVersion: number) {
  const filters = new ConsumerFilters(folder, silentLogger)
  const fields = { topic: TOPIC, subString, subVersion, expressionType: 'SQL92' }
  filters.register(group, [SubscriptionData.read(fields, '')])
  filters.unregister(group)
  await filters.save()
}

/** The filters of the topic, by group. */
async function filtersIn(folder: string): Promise<Readonly<Record<string, Members>>> {
  const table = JSON.parse(await readFile(join(folder, 'consumerFilter.json'), 'utf8')) as {
    filterDataByTopic: Record<string, { groupFilterData: Record<string, Members> }>
  }
  return table.filterDataByTopic[TOPIC]?.groupFilterData ?? {}
}
