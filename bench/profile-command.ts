import { join } from 'node:path'
import { Command, Option } from 'commander'
import { bytesArgument, repeated } from '../net/cli/arguments.ts'
import { benchCommand } from '../net/cli/commands/bench.ts'
import { packageRoot } from '../scripts/package-root.ts'

type ProfilerName = 'perf' | 'v8'

/** A load of `agena bench` to profile. */
export interface ProfileRequest {
  /** The benchmark and its flags. */
  readonly benchmark: string
  readonly flags: readonly string[]
  /** Time before the measurement. */
  readonly warmupMs: number
  /** Flags of a send that fills the topics which the load reads; undefined for other loads. */
  readonly fillFlags: readonly string[] | undefined
  /** Settings of the broker, each as `key=value`. */
  readonly settings: readonly string[]
  /** @default perf where it works, else v8 */
  readonly profiler: ProfilerName | undefined
  /** Folder of the profiles. */
  readonly folder: string
}

interface GivenOptions {
  readonly warmup: number
  readonly mix: string
  readonly topic?: string
  readonly topics?: number
  readonly queues: number
  readonly size: number
  readonly set: readonly string[]
  readonly profiler?: ProfilerName
  readonly out?: string
}

const DESCRIPTION = `Profile the threads of a broker under load.

The loads and their flags are those of "agena bench". The broker is a new one, in a
temporary folder.`
const EXAMPLES = `
Examples:
  npm run bench -- profile send --size 1KiB
  npm run bench -- profile batch                         send --batch 32
  npm run bench -- profile pull --size 1KiB
  npm run bench -- profile send --set flushDiskType=ASYNC_FLUSH --profiler v8
`
const NO_SINGLE_LOADS = ['run', 'compare']
const STORED_COUNT = 400_000
/** The profile passes those of its own broker. */
const TARGET_OPTIONS = ['namesrv', 'broker', 'pid']

/** Parses the words of `npm run bench -- profile`, and runs the load that they name. */
export async function runProfileCommand(
  words: readonly string[],
  run: (request: ProfileRequest) => Promise<void>,
): Promise<void> {
  const command = new Command('npm run bench -- profile')
    .description(DESCRIPTION)
    .addHelpText('after', EXAMPLES)
  const [name = '--help', ...flags] = words
  const given = name === 'batch' ? ['--batch', '32', ...flags] : flags
  for (const load of benchCommand().commands) {
    if (NO_SINGLE_LOADS.includes(load.name())) continue
    if (load.name() === 'consume') load.alias('pull')
    command.addCommand(withOwnOptions(load, given, run))
  }
  await command.parseAsync([name === 'batch' ? 'send' : name, ...given], { from: 'user' })
}

function withOwnOptions(
  load: Command,
  words: readonly string[],
  run: (request: ProfileRequest) => Promise<void>,
): Command {
  const own = [
    new Option(
      '--profiler <name>',
      'perf, or v8 for JavaScript only; default: perf if it works',
    ).choices(['perf', 'v8']),
    new Option('--out <dir>', 'folder for the profiles; default: dist/profile/LOAD'),
    new Option('--set <key=value>', "a setting of the broker, by RocketMQ's name (repeatable)")
      .argParser(repeated(String))
      .default([], 'none'),
  ]
  const isReader = load.name() === 'consume'
  if (isReader) {
    const size = new Option('--size <bytes>', 'mean body size of the messages to pull')
    own.push(size.argParser(bytesArgument).default(128))
  }
  for (const option of own) load.addOption(option)
  return load.action(async (given: GivenOptions) => {
    for (const name of TARGET_OPTIONS) {
      if (load.getOptionValueSource(name) !== 'cli') continue
      load.error(`error: leave out --${name}: the profile starts a broker of its own`)
    }
    const benchmark = load.name()
    await run({
      benchmark,
      flags: withoutOptions(words, own),
      warmupMs: given.warmup,
      fillFlags: isReader ? fillFlagsOf(given) : undefined,
      settings: given.set,
      profiler: given.profiler,
      folder: given.out ?? join(packageRoot, 'dist/profile', benchmark),
    })
  })
}

function fillFlagsOf({ mix, topic, topics, queues, size }: GivenOptions): readonly string[] {
  const values = Object.entries({ mix, topic, topics, queues, size, count: STORED_COUNT })
  const flags = values.flatMap(([name, value]) => (value === undefined ? [] : `--${name}=${value}`))
  return [...flags, '--warmup=0s', '--quiet']
}

/** Removes options that have a value each, as `--name VALUE` or `--name=VALUE`. */
function withoutOptions(words: readonly string[], options: readonly Option[]): readonly string[] {
  const names = new Set(options.map(({ long }) => long))
  return words.filter((word, index) => {
    const isName = names.has(word.split('=', 1)[0])
    const isValue = index > 0 && names.has(words[index - 1])
    return !isName && !isValue
  })
}
