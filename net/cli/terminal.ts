/** Output with text from clients, servers or stores, which a terminal must not obey. */
import process from 'node:process'
import { printableLine, printableLines } from '../../engine/base/printable.ts'

/** Prints one line on standard error. */
export function printNote(line: string): void {
  process.stderr.write(`${printableLine(line)}\n`)
}

/** Prints complete lines on standard output. A pipe or file gets the exact text. */
export function printText(text: string): void {
  process.stdout.write(process.stdout.isTTY ? printableLines(text) : text)
}

/** Joins rows, each of which stays one line in a terminal. */
export function joinRows(rows: readonly string[]): string {
  const asLine = (row: string): string => row.split('\t').map(printableLine).join('\t')
  return (process.stdout.isTTY ? rows.map(asLine) : rows).join('\n')
}
