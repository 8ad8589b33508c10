/** Goal: a slave and a shard get the same from a table, in the formats of earlier releases. */
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { silentLogger as logger } from '../../../../engine/base/logger.ts'
import { AccessTables } from '../../../../net/broker/access/access-tables.ts'
import { userTable } from '../../../../net/broker/access/user-table.ts'
import type { KeyedTable } from '../../../../net/broker/base/keyed-table.ts'
import { TableJournal } from '../../../../net/broker/base/table-journal.ts'
import { groupTable } from '../../../../net/broker/subscriptions/group-table.ts'
import { SubscriptionGroups } from '../../../../net/broker/subscriptions/subscription-groups.ts'
import { type TemporaryFolder, temporaryFolder } from '../../../helpers/temporary-folder.ts'

const ALICE = { name: 'alice', password: 'secret', type: 'Super', status: 'enable' } as const

let folder: TemporaryFolder
beforeEach(() => {
  folder = temporaryFolder('keyed-table')
})
afterEach(() => folder[Symbol.dispose]())

function openUsers() {
  const access = new AccessTables(folder.path)
  const guard = { isOn: false, administrationRejection: () => undefined }
  return { access, table: userTable({ access, guard, logger }, () => undefined) }
}

function openGroups(name: string) {
  const groups = new SubscriptionGroups(join(folder.path, name), () => true, logger)
  const forgotten: string[] = []
  const stats = { forgetGroup: (group: string) => void forgotten.push(group) }
  const offsets = { cleanings: new TableJournal(), cleanOffsets: async () => undefined }
  return { groups, forgotten, table: groupTable({ groups, stats, ...offsets }) }
}

const COPIES: Record<string, (from: KeyedTable, to: KeyedTable, key: string) => void> = {
  slave: (from, to, key) => to.adopt(from.snapshot([key]), [key]),
  shard(from, to, key) {
    const text = from.shared[0]!.read(key)
    if (text === undefined) to.shared[0]!.remove(key)
    else void to.shared[0]!.write(key, text)
  },
}

test('a slave that has missed the deletion of the last user learns of it', async () => {
  const [master, slave] = [openUsers(), openUsers()]
  slave.access.putUser(ALICE)
  slave.table.adopt(master.table.snapshot(undefined), undefined)
  expect(slave.access.users).toEqual([ALICE])
  master.access.putUser(ALICE)
  master.access.removeUser('alice')
  await master.access.save()
  const restarted = openUsers()
  for (const { table } of [master, restarted]) {
    slave.access.putUser(ALICE)
    slave.table.adopt(table.snapshot(undefined), undefined)
    expect(slave.access.users).toEqual([])
  }
})

describe.each(Object.entries(COPIES))('a %s', (_name, copy) => {
  test('deletes the last user', () => {
    const [source, target] = [openUsers(), openUsers()]
    source.access.putUser(ALICE)
    copy(source.table, target.table, 'User:alice')
    expect(target.access.users).toEqual([ALICE])
    source.access.removeUser('alice')
    copy(source.table, target.table, 'User:alice')
    expect(target.access.users).toEqual([])
  })

  test('deletes a group with its prohibitions and statistics', async () => {
    const [source, target] = [openGroups('source'), openGroups('target')]
    const config = source.groups.existing('billing')
    source.groups.permitRead('billing', 'Orders', false)
    const state = () => [target.groups.get('billing'), target.groups.mayRead('billing', 'Orders')]
    copy(source.table, target.table, 'billing')
    expect(state()).toEqual([config, false])
    source.groups.remove('billing')
    copy(source.table, target.table, 'billing')
    await Promise.all([source.table.save(), target.table.save()])
    expect(state()).toEqual([undefined, true])
    expect(target.forgotten).toEqual(['billing'])
  })
})

test('a slave keeps its users until its master has some', () => {
  const [master, slave] = [openUsers(), openUsers()]
  slave.access.putUser({ ...ALICE, name: 'own' })
  slave.table.adopt(master.table.snapshot(undefined), undefined)
  expect(slave.access.users).toHaveLength(1)
  master.access.putUser(ALICE)
  COPIES['slave']!(master.table, slave.table, 'User:alice')
  expect(slave.access.users).toEqual([ALICE])
})

test('every snapshot has all users, as earlier slaves expect', () => {
  const { access, table } = openUsers()
  access.putUser(ALICE)
  expect(JSON.parse(table.snapshot(['User:bob']).toString())).toEqual({
    users: [ALICE],
    policies: [],
  })
})
