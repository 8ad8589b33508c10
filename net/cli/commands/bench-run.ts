import { Command, InvalidArgumentError, Option } from 'commander'
import {
  addressArgument,
  bytesArgument,
  durationArgument,
  integerArgument,
  repeated,
  settingArgument,
} from '../arguments.ts'
import {
  type CompareOptions,
  METRIC_NAMES,
  PART_NAMES,
  type RunOptions,
} from '../bench/run-options.ts'
import { DEFAULT_SEED, MIX_NAMES } from '../load/mix/mix-names.ts'

const CLUSTER = ['namesrv', 'broker']
const RUN_EXAMPLES = `
Examples:
  agena bench run                                  a temporary broker, for about two minutes
  agena bench run --data /mnt/nvme --size 1KiB     another disk, and larger messages
  agena bench run --network-threads 0,2,4          how one broker scales with its network threads
  agena bench run --shards 4 --generators 4        more cores for the broker and for the load
  agena bench run --only send --shards 1,2,4,8     how sends scale with the number of shards
  agena bench run -n rocketmq:9876 --warmup 20s    any cluster, with topics that it deletes again
  agena bench run --only sweep --p99 10ms          the highest rate that holds a p99 of 10 ms
  agena bench run --only sweep --step 30s          the highest sustained rate
  agena bench run --workload 1-topic-1kb.yaml      a workload of the OpenMessaging Benchmark

It writes NAME.json and a self-contained report NAME.html. It fails if the consumers do not receive
every acknowledged message. Against a cluster, it changes no setting and leaves out "sync",
"catch-up" and "library"; NAMESRV_ADDR does not select a cluster.
`
const COMPARE_EXAMPLES = `
Examples:
  agena bench compare before.json after.json
  agena bench compare a.json b.json --threshold 10 --metrics throughput,cpu
`

/** `agena bench run`. */
export function benchRunCommand(): Command {
  const command = new Command('run')
    .description('benchmark this host or a cluster, and write a report')
    .addHelpText('after', RUN_EXAMPLES)
  return withLoadOptions(withTargetOptions(command))
    .option('--label <text>', 'name of the run in reports')
    .option('--out <name>', 'path of the files, without extension (default: agena-bench-DATE)')
    .option('--json', 'print the results as JSON instead of the summary')
    .option('--quiet', 'show no progress')
    .action(async (options: RunOptions) => {
      const problem = usageProblem(options)
      if (problem !== undefined) command.error(`error: ${problem}`)
      const { runBenchmark } = await import('../bench/run-command.ts')
      await runBenchmark(options)
    })
}

/** `agena bench compare`. */
export function benchCompareCommand(): Command {
  return new Command('compare')
    .description('compare the results of two runs')
    .argument('<a.json>', 'the baseline')
    .argument('<b.json>', 'the run to compare with it')
    .option(
      '--threshold <percent>',
      'exit with 1 if a figure of B is worse by more than this and the noise',
      integerArgument(0),
    )
    .addOption(listOption('--metrics <names>', 'figures to compare', METRIC_NAMES))
    .option('--out <file>', 'report with overlaid curves', 'agena-bench-compare.html')
    .option('--json', 'print the differences as JSON')
    .addHelpText('after', COMPARE_EXAMPLES)
    .action(async (a: string, b: string, options: CompareOptions) => {
      const { compareRuns } = await import('../bench/compare-command.ts')
      compareRuns(a, b, options)
    })
}

function withTargetOptions(command: Command): Command {
  return command
    .option('-n, --namesrv <host:port>', 'name server of a cluster to measure', addressArgument)
    .option('-b, --broker <host:port>', 'measure only this broker', addressArgument)
    .addOption(
      new Option('--pid <pid>', 'a process of that broker on this host (repeatable)')
        .argParser(repeated(integerArgument(1)))
        .default([], 'none'),
    )
    .addOption(new Option('-t, --topic <name>', 'topic to use and keep').conflicts('workload'))
    .option('-g, --group <name>', 'consumer group to use and keep')
    .option('--data <dir>', 'directory on the disk to measure', '.')
    .addOption(
      new Option('--set <key=value>', 'a setting of the temporary broker (repeatable)')
        .argParser(repeated(settingArgument))
        .default([], 'none')
        .conflicts(CLUSTER),
    )
    .addOption(
      new Option(
        '--shards <n>',
        'processes of the temporary broker; a list such as 1,2,4 repeats "send"',
      )
        .argParser(countsArgument(1))
        .conflicts(CLUSTER),
    )
    .addOption(
      new Option(
        '--network-threads <n>',
        'threads of the temporary broker; a list such as 0,2,4 measures many producers with each',
      )
        .argParser(countsArgument(0))
        .conflicts(CLUSTER),
    )
}

function countsArgument(least: number): (text: string) => number[] {
  return (text) => [...new Set(text.split(',').map((one) => integerArgument(least, 64)(one)))]
}

function withLoadOptions(command: Command): Command {
  const workload = new Option('--workload <file>', 'run this OpenMessaging Benchmark workload')
  return command
    .addOption(workload.conflicts(['only', 'size', 'mix', 'payloadFile', 'rate']))
    .addOption(listOption('--only <parts>', 'parts to run', PART_NAMES))
    .option('--size <bytes>', 'mean size of the bodies', bytesArgument, 128)
    .addOption(
      new Option('--mix <name>', 'messages to send').choices(MIX_NAMES).default('realistic'),
    )
    .option('--seed <n>', 'seed of the mix', integerArgument(0, 0xffff_ffff), DEFAULT_SEED)
    .addOption(new Option('--payload-file <file>', 'body of every message').conflicts('size'))
    .option('--rate <n>', 'messages per second of "latency"', integerArgument(1), 10_000)
    .addOption(
      new Option('--p99 <time>', 'latency limit of the sweep')
        .argParser(timeArgument)
        .default(50, '50ms'),
    )
    .option('--step <time>', 'time at each rate of the sweep (default: half a round)', timeArgument)
    .option('--rounds <n>', 'measurements of each scenario', integerArgument(1, 100), 3)
    .option(
      '--duration <time>',
      "time of a round (default: 4s), or of a workload's test",
      timeArgument,
    )
    .option(
      '--warmup <time>',
      "time before the first (default: 3s, or the workload's)",
      durationArgument,
    )
    .option(
      '--generators <n>',
      'processes that send, and as many that consume (default: by the cores)',
      integerArgument(1, 64),
    )
}

function usageProblem(options: RunOptions): string | undefined {
  const { namesrv, broker, pid, only, shards = [], workload } = options
  if (shards.length > 1 && (workload !== undefined || !only.includes('send'))) {
    return 'a list of --shards needs the part "send", and no --workload'
  }
  if ((options.networkThreads?.length ?? 0) > 1 && workload !== undefined) {
    return 'a list of --network-threads cannot be used with --workload'
  }
  if (namesrv === undefined && broker === undefined) {
    return pid.length > 0 ? '--pid needs --namesrv or --broker' : undefined
  }
  const isOwnOnly = only.every((name) => name === 'sync' || name === 'library')
  return isOwnOnly ? '"sync" and "library" need the temporary broker' : undefined
}

/** An option with some of `names`, separated by commas. The default is all of them. */
function listOption(flags: string, description: string, names: readonly string[]): Option {
  const read = (text: string): string[] => {
    const given = text.split(',')
    if (given.every((name) => names.includes(name))) return given
    throw new InvalidArgumentError(`It must be some of ${names.join(',')}.`)
  }
  return new Option(flags, description).argParser(read).default(names, names.join(','))
}

function timeArgument(text: string): number {
  const ms = durationArgument(text)
  if (ms > 0) return ms
  throw new InvalidArgumentError('It must be longer than 0.')
}
