/** Turns the words of a command line into the values of a subcommand's options. */
import { givenNameServers } from '../name-servers.ts'
import { findOption, type OptionWords, parseOptionWords, shownOption } from './option-words.ts'
import {
  type AdminOption,
  flag,
  type OptionTable,
  type OptionValues,
  optional,
  type Subcommand,
} from './subcommand.ts'
import { UsageError } from './usage-error.ts'
import { NAME_SERVERS } from './value-kinds.ts'

const NAME_SERVER_DEFAULT = '127.0.0.1:9876'

/** Options of every subcommand. */
const COMMON = {
  $nameServers: {
    ...optional('n', 'namesrvAddr', 'name servers', NAME_SERVERS),
    alias: 'nameserverAddr',
  },
  $json: flag('', 'json', 'print JSON, one value per line'),
  $help: flag('h', 'help', 'show help'),
} as const

export interface AdminArguments {
  readonly options: OptionValues<OptionTable>
  readonly nameServers: readonly string[]
  readonly isJson: boolean
  readonly wantsHelp: boolean
  /** Words that belong to no option. */
  readonly ignored: readonly string[]
}

/** All options of a subcommand, with those that every subcommand has. */
export function optionsOf({ options }: Subcommand): OptionTable {
  return { ...options, ...COMMON }
}

/** @throws {UsageError} */
export function parseArguments(subcommand: Subcommand, words: readonly string[]): AdminArguments {
  const table = optionsOf(subcommand)
  const wantsHelp = words.some((word) => findOption(table, word)?.name === '$help')
  const { given, ignored }: OptionWords = wantsHelp
    ? { given: new Map(), ignored: [] }
    : parseOptionWords(table, words)
  if (!wantsHelp) checkPresence(subcommand, given, ignored[0])
  const options = Object.entries(table).map(([name, option]) => {
    return [name, valueOf(option, given.get(name))] as const
  })
  const { $help: _, $json, $nameServers, ...own } = Object.fromEntries(options)
  const fromEnvironment = givenNameServers()
  return {
    options: own,
    nameServers:
      ($nameServers as readonly string[] | undefined) ??
      (fromEnvironment.length > 0 ? fromEnvironment : [NAME_SERVER_DEFAULT]),
    isJson: $json === true,
    wantsHelp,
    ignored,
  }
}

function valueOf(option: AdminOption, word: string | undefined): unknown {
  if (option.kind === undefined) return word !== undefined
  if (word === undefined) return undefined
  try {
    return option.kind.read(word)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    throw new UsageError(`${shownOption(option)} ${error.message}, not ${word}`)
  }
}

/** @param word that belongs to no option, perhaps to the missing one */
function checkPresence(
  { oneOf = [], options, someOf = [] }: Subcommand,
  given: ReadonlyMap<string, string>,
  word: string | undefined,
): void {
  const shown = (names: readonly string[]): string => {
    return names.map((name) => shownOption(options[name]!)).join(' or ')
  }
  for (const [name, option] of Object.entries(options)) {
    if (!option.isRequired || given.has(name)) continue
    const hint = word === undefined ? '' : `: write -${option.short} ${word}`
    throw new UsageError(`${shown([name])} is missing${hint}`)
  }
  for (const names of [...oneOf, ...someOf]) {
    if (!names.some((name) => given.has(name))) throw new UsageError(`${shown(names)} is missing`)
  }
  for (const names of oneOf) {
    const several = names.filter((name) => given.has(name))
    if (several.length > 1) throw new UsageError(`give only one of ${shown(several)}`)
  }
}
