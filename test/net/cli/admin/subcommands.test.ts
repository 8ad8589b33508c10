/**
 * Goal: every command line for mqadmin 5.5.0 is understood.
 * Method: `fixtures/mqadmin-5.5.0.json` has the options that Java's commands declare.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { optionsOf } from '../../../../net/cli/admin/arguments.ts'
import { helpOf } from '../../../../net/cli/admin/help.ts'
import { findOption } from '../../../../net/cli/admin/option-words.ts'
import { findSubcommand, SUBCOMMANDS } from '../../../../net/cli/admin/subcommands.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'

const path = join(packageRoot, 'test/fixtures/mqadmin-5.5.0.json')
const JAVA = Object.entries(JSON.parse(readFileSync(path, 'utf8')) as Record<string, string[]>)
/** Subcommands that fail in Java without an option that Java does not require. */
const STRICTER = ['getUser', 'getAcl', 'resetMasterFlushOffset', 'dumpCompactionLog']
/** Subcommands that Java does not have. */
const OWN = [
  'importAcl',
  'deleteSubscription',
  'updateRateLimit',
  'deleteRateLimit',
  'listRateLimit',
]

test('all subcommands are there', () => {
  const names = SUBCOMMANDS.map(({ name }) => name)
  expect(names.toSorted()).toEqual([...JAVA.map(([name]) => name), ...OWN].toSorted())
})

test.each(JAVA)('%s takes the options of mqadmin', (name, options) => {
  const subcommand = findSubcommand(name)!
  const table = optionsOf(subcommand)
  for (const text of options) {
    const [, short, long, value] = /^(?:-(\w+), )?--([^<]+?)(?: (<value>))?(?: required)?$/.exec(
      text,
    )!
    const byLong = findOption(table, `--${long}`)
    expect(byLong?.option.long, text).toBeDefined()
    if (short !== undefined) expect(findOption(table, `-${short}`)?.name, text).toBe(byLong?.name)
    expect(byLong?.option.kind !== undefined, text).toBe(value !== undefined)
    const isStricter = byLong?.option.isRequired === true && !text.endsWith(' required')
    if (!STRICTER.includes(name)) expect(isStricter, text).toBe(false)
  }
})

test.each(SUBCOMMANDS)('the help of $name fits', (subcommand) => {
  const lines = helpOf(subcommand, 80).split('\n')
  expect(lines.filter((line) => line.length > 80)).toEqual([])
})
