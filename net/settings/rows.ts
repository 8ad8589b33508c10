/**
 * A setting is declared once, as a row of an object:
 *
 *     slaveTimeoutMs: live(milliseconds, 3_000, 'slaveTimeout'),
 *     └─ option       │    └─ kind       │      └─ key in Java's properties, if it differs
 *                     └─ or `fixed`      └─ default
 *
 * The documentation comment of the row describes the setting. `scripts/reference-pages.ts` copies
 * it to the manual and, for editors, to `described-options.ts`. The types of options follow from
 * the rows here, and everything else in `SettingTable`.
 */
import type { Kind } from './kinds.ts'

/** What public types show of a setting. */
export interface Row<Value = unknown> {
  readonly default: Value
}

export type Rows = Readonly<Record<string, Row>>

/** Options for these rows. An explicit `undefined` keeps the default. */
export type OptionsOf<Table extends Rows> = {
  readonly [Name in keyof Table]?: Table[Name]['default'] | undefined
}

/** Values of these rows. Only a row without a default may have none. */
export type ValuesOf<Table extends Rows> = {
  readonly [Name in keyof Table]: Table[Name]['default']
}

/** A row with both of its names. */
export interface Setting extends Row {
  /** Its name among the options. */
  readonly option: string
  /** Its name in Java's properties. */
  readonly key: string
  readonly kind: Kind
  /** Whether it may change while the server runs. */
  readonly isLive: boolean
}

/** A setting that only a start reads. */
export const fixed = rowMaker(false)

/** A setting that may change while the server runs. Its users must not keep a copy of the value. */
export const live = rowMaker(true)

/** The settings of rows that {@link fixed} and {@link live} made. */
export function settingsIn(rows: Rows): Setting[] {
  return Object.entries(rows).map(([option, row]) => ({ option, key: option, ...row }) as Setting)
}

/** The defaults of rows, by option. */
export function defaultsOf<Table extends Rows>(rows: Table): ValuesOf<Table> {
  const defaults = Object.entries(rows).map(([option, row]) => [option, row.default])
  return Object.freeze(Object.fromEntries(defaults))
}

function rowMaker(isLive: boolean) {
  return <Value, Default extends Value | undefined>(
    kind: Kind<Value>,
    byDefault: Default,
    key?: string,
  ): Row<Value | Extract<Default, undefined>> => {
    const row = { kind, isLive, default: Object.freeze(byDefault) as Value }
    return key === undefined ? row : Object.assign(row, { key })
  }
}
