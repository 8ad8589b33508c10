/** Goal: `agena admin` prints what `mqadmin` prints for the same broker. */
import { beforeAll, expect, test, vi } from 'vitest'
import { comparedCommands, runCompared } from './admin-comparison.ts'
import { parseLines } from './admin-tables.ts'
import { describeEachSideIfLong } from './lane.ts'
import { numbered, Suite } from './suite.ts'

/** Ends of the keys whose values change from one second to the next. */
const VOLATILE_KEY = /Tps|runtime|Ratio\S*|Capacity|TimeMax|Mills|AvailableBytes/
const RATE = /(?<= )\d+\.\d{2,}(?=[ (])/
const VOLATILE = new RegExp(`(?<=(?:${VOLATILE_KEY.source}) *: ).*|${RATE.source}`, 'g')

/** Both programs run again while they differ: the broker may have changed between them. */
const WAIT = { timeout: 30_000, interval: 200 }

describeEachSideIfLong('agena admin', (side) => {
  const suite = new Suite(side)

  beforeAll(async () => {
    await suite.createTopic('AdminTopic', 4)
    await suite.produce('AdminTopic', numbered('message', 5))
    await suite.consume({ topic: 'AdminTopic', group: 'readers' }, 5)
  })

  test.each(comparedCommands)('%s', (command) =>
    vi.waitFor(async () => {
      const { agena, mqadmin } = await runCompared(suite, command)
      expect(linesOf(agena)).toEqual(linesOf(mqadmin))
    }, WAIT),
  )
})

/** Sorted, since Java prints some tables in the order of hashes. */
function linesOf(output: string): readonly string[] {
  const lines = parseLines(output.replace(VOLATILE, 'VALUE'), [])
  return lines.filter((line) => line !== '').toSorted()
}
