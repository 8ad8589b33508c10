/**
 * Goal: a replica that copies only what the journal lists ends with its master's table.
 * Method: seeded schedules of changes on any broker, of copies and of promotions.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { entriesOf, replaceEntries } from '../../../../net/broker/base/table.ts'
import { TableJournal } from '../../../../net/broker/base/table-journal.ts'
import { firstSeed } from '../../../helpers/rotation.ts'
import { TestClock } from '../../../helpers/test-clock.ts'

class Replica {
  readonly table = new Map<string, number>()
  readonly journal = new TableJournal()

  change(key: string, value: number | undefined, isListed = true): void {
    if (value === undefined) this.table.delete(key)
    else this.table.set(key, value)
    this.journal.note(isListed ? key : undefined)
  }

  /** Returns the copied keys. @param meanwhile runs while the response is on its way */
  copy(master: Replica, meanwhile = () => {}) {
    const { count, adoptedVersion } = this.journal
    const own = this.journal.changesSince(adoptedVersion)
    const theirs = master.journal.changesSince(adoptedVersion)
    const keys = own && theirs && [...own, ...theirs]
    const { version } = master.journal
    const snapshot = entriesOf(master.table, keys)
    meanwhile()
    this.journal.adopt(version, count, () => replaceEntries(this.table, snapshot, keys))
    return keys
  }
}

test('replicas converge, and equal versions mean equal tables', async () => {
  const step = fc.record({
    kind: fc.constantFrom('change', 'change', 'unlisted', 'copy', 'copy', 'racing', 'promote'),
    at: fc.nat(2),
    key: fc.constantFrom('a', 'b', '订单'),
    value: fc.option(fc.nat(9), { nil: undefined }),
  })
  const property = fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
    const replicas = [new Replica(), new Replica(), new Replica()]
    let master = replicas[0]!
    for (const { kind, at, key, value } of steps) {
      const replica = replicas[at]!
      if (kind === 'change' || kind === 'unlisted') replica.change(key, value, kind === 'change')
      else if (replica === master) continue
      else if (kind === 'racing') replica.copy(master, () => replica.change(key, value))
      else if (kind === 'copy') replica.copy(master)
      else {
        // A demoted broker opens again, with a new journal.
        const demoted = new Replica()
        replaceEntries(demoted.table, master.table, undefined)
        replicas[replicas.indexOf(master)] = demoted
        master = replica
      }
      for (const one of replicas.filter(
        ({ journal }) => journal.version === master.journal.version,
      )) {
        expect(one.table).toEqual(master.table)
      }
    }
    for (const replica of replicas.filter((one) => one !== master)) {
      replica.copy(master)
      expect(replica.table).toEqual(master.table)
    }
  })
  await fc.assert(property, { seed: firstSeed(), numRuns: 1000 })
})

test('a promoted slave sends the other one only what has changed since', () => {
  const [first, second, third] = [new Replica(), new Replica(), new Replica()]
  first.change('old', 1)
  expect([second.copy(first), third.copy(first)]).toEqual([undefined, undefined])
  second.change('new', 2)
  expect(third.copy(second)).toEqual(['new'])
})

test('forgets old keys: only a replica that was away for minutes copies all', async () => {
  using clock = new TestClock()
  const [master, present, away] = [new Replica(), new Replica(), new Replica()]
  for (const replica of [present, away]) replica.copy(master)
  for (const key of ['first', 'second', 'third']) {
    master.change(key, 1)
    expect(present.copy(master)).toEqual([key])
    await clock.skip(301_000)
  }
  expect(away.copy(master)).toBeUndefined()
  expect(away.table).toEqual(master.table)
})
