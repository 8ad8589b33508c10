/** What the stores in SQL databases share. */
import { createHash } from 'node:crypto'
import { invalidOption, mergeOptions } from '../instance/option-merge.ts'
import { ClientError } from '../message/client-error.ts'

const DEFAULTS = Object.freeze({ table: 'consumed_messages' })
const TABLE_NAME = /^[a-z_]\w*(\.[a-z_]\w*)?$/i

/** @throws {ClientError} `CLIENT_OPTION_INVALID` */
export function keyTableOf(options: {
  readonly group: string
  readonly table?: string | undefined
}): { readonly group: string; readonly table: string } {
  const { group, table } = mergeOptions(DEFAULTS, options)
  if (typeof group !== 'string' || group === '') throw invalidOption('group', group)
  if (!TABLE_NAME.test(table)) throw invalidOption('table', table)
  return { group, table }
}

/**
 * The error for a table in which duplicates would go unnoticed, or different keys would collide.
 */
export function unfitTable(table: string, flaw: string, cause?: unknown): ClientError {
  const message = `option table: ${table} cannot detect duplicates, because ${flaw}`
  return new ClientError('CLIENT_OPTION_INVALID', message, cause === undefined ? {} : { cause })
}

/** Stands for a key that its column cannot hold: its SHA-256 in hexadecimal. */
export function hashOf(key: string): string {
  return createHash('sha256').update(key).digest('hex')
}

export const NO_UNIQUE_KEY = 'it has no PRIMARY KEY or UNIQUE (consumer_group, message_key)'
