/**
 * Goal: a row is all that a setting needs.
 * Method: a small table with a row of each sort.
 */
import { expect, expectTypeOf, test } from 'vitest'
import { flag, listOf, oneOf, seconds, text } from '../../../net/settings/kinds.ts'
import { defaultsOf, fixed, live, type OptionsOf, settingsIn } from '../../../net/settings/rows.ts'
import { SettingTable, type Values } from '../../../net/settings/setting-table.ts'

const guard = oneOf('off', 'report', 'enforce')
const ROWS = {
  idleMs: live(seconds, 5_000, 'idleSeconds'),
  guard: live({ ...guard, startOnlyValue: 'off' as const }, 'report'),
  compress: fixed(flag, false),
  zones: fixed(
    listOf('zones', (item) => text.accepts(item)),
    ['a'],
  ),
  password: fixed({ ...text, isPassword: true }, undefined),
}
const DEFAULTS = defaultsOf(ROWS)

function tableOf(settings = settingsIn(ROWS)): SettingTable {
  return new SettingTable(settings, {
    invalid: (message) => new Error(`invalid: ${message}`),
    protected: (message) => new Error(`protected: ${message}`),
    badText: ({ key }, given) => `${key} is ${given}`,
    badOption: ({ option }) => `bad ${option}`,
    unknownKey: (key) => `no ${key}`,
  })
}

test('derives types and defaults from the rows', () => {
  expectTypeOf<OptionsOf<typeof ROWS>>().toEqualTypeOf<{
    readonly idleMs?: number | undefined
    readonly guard?: 'off' | 'report' | 'enforce' | undefined
    readonly compress?: boolean | undefined
    readonly zones?: readonly string[] | undefined
    readonly password?: string | undefined
  }>()
  expectTypeOf(DEFAULTS.idleMs).toEqualTypeOf<number>()
  expectTypeOf(DEFAULTS.password).toEqualTypeOf<string | undefined>()
  expect(DEFAULTS).toEqual({ idleMs: 5_000, guard: 'report', compress: false, zones: ['a'] })
  expect(Object.isFrozen(DEFAULTS.zones)).toBe(true)
})

test('reads properties by key and unit, and lists them without passwords', () => {
  const table = tableOf()
  const values: Values = {}
  const properties = { idleSeconds: '7 ', zones: '华东; b;', password: '"#"', useTLS: 'true' }
  for (const [key, value] of Object.entries(properties)) {
    expect(table.gather(values, { key, value }, 'here')).toBe(true)
  }
  expect(table.gather(values, { key: 'idleMs', value: '1' }, 'here')).toBe(false)
  expect(values).toEqual({
    idleMs: 7_000,
    zones: ['华东', 'b'],
    password: '"#"',
    tls: { clientEnable: true },
  })
  expect([...table.write(values)]).toEqual([
    ['idleSeconds', '7'],
    ['zones', '华东;b'],
  ])
})

test.each([
  ['idleSeconds', '1.5', 'invalid: idleSeconds is 1.5, but must be a time in seconds from 1 to'],
  ['compress', 'true', 'invalid: compress is read at start only'],
  ['guard', 'off', 'invalid: guard is read at start only'],
  ['idleMs', '1', 'invalid: no idleMs'],
  ['zones', 'a', 'protected: zones cannot be changed by request'],
])('rejects a request for %s=%s', (key, value, message) => {
  const change = () => tableOf().readChanges(new Map([[key, value]]), DEFAULTS, ['zones'])
  expect(change).toThrow(message)
})

test('compares live settings with every running server, and others with the start', () => {
  const running = [DEFAULTS, { ...DEFAULTS, idleMs: 9_000, compress: true }]
  const next = { ...DEFAULTS, compress: true, guard: 'off', zones: ['a'] }
  expect(tableOf().difference({ started: DEFAULTS, running, next })).toEqual({
    options: { idleMs: 5_000 },
    changed: ['idleSeconds=5'],
    needRestart: ['guard', 'compress'],
  })
})

test('rejects two rows with the same key or option', () => {
  const withRows = (rows: Parameters<typeof settingsIn>[0]) => () =>
    tableOf([...settingsIn(ROWS), ...settingsIn(rows)])
  expect(withRows({ other: fixed(flag, true, 'compress') })).toThrow('the same key')
  expect(withRows({ compress: fixed(flag, true, 'other') })).toThrow('the same option')
})
