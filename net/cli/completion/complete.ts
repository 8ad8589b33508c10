/** The work of `agena completion`, when a shell asks for words. */
import process from 'node:process'
import type { Command } from 'commander'
import { printableLine } from '../../../engine/base/printable.ts'
import { ClientError } from '../../client/admin/index.ts'
import { adminOffer } from './admin-offer.ts'
import type { Candidate } from './candidate.ts'
import { clusterNames } from './cluster-names.ts'
import { commandOffer } from './command-offer.ts'
import { type Shell, shownIn, unquoted } from './shells.ts'

/** Prints the words that continue a command line. */
export async function printCandidates(
  shell: Shell,
  program: Command,
  words: readonly string[],
): Promise<void> {
  const candidates = await candidatesFor(program, words)
  const last = words.at(-1) ?? ''
  for (const candidate of candidates) process.stdout.write(`${shownIn(shell, candidate, last)}\n`)
}

/** The words that may stand in the place of the last one; none where files are wanted. */
export async function candidatesFor(
  program: Command,
  words: readonly string[],
): Promise<readonly Candidate[]> {
  const isAdmin = words[0] === 'admin' && words.length > 1
  const offer = isAdmin ? adminOffer(words.slice(1)) : commandOffer(program, words)
  const begin = unquoted(words.at(-1) ?? '')
  const isNamed = typeof offer !== 'string'
  const candidates = isNamed
    ? offer
    : offer === 'files'
      ? []
      : await named(offer, words.map(unquoted))
  // Brokers register under any name. One with a line break would be offered as two words.
  return candidates.filter(({ value }) => value.startsWith(begin) && printableLine(value) === value)
}

async function named(
  kind: Parameters<typeof clusterNames>[0],
  words: readonly string[],
): Promise<readonly Candidate[]> {
  try {
    return (await clusterNames(kind, words)).map((value) => ({ value, about: '' }))
  } catch (error) {
    // Without a cluster there is nothing to offer, and a message would disturb the command line.
    if (error instanceof ClientError) return []
    throw error
  }
}
