import { type Command, InvalidArgumentError, Option } from 'commander'
import type { BrokerConfigFile, BrokerConfigSources } from '../broker/options/broker-config.ts'
import type { ConfigFile } from '../protocol/properties-file.ts'
import { integerArgument, portArgument } from './arguments.ts'
import { type EnvironmentArguments, withEnvironment } from './environment.ts'
import { type ProbeArguments, withProbeOptions } from './health/probe-arguments.ts'
import { type LogArguments, logSettings, withLogOptions } from './log-arguments.ts'
import { setOption } from './repeated-options.ts'

export type ShardCount = number | 'auto'

/** Options of both commands that run a broker. */
export interface BrokerArguments extends EnvironmentArguments, LogArguments, ProbeArguments {
  readonly data?: string
  readonly tier?: string
  readonly host?: string
  readonly brokerPort?: number
  readonly shards?: ShardCount
  /** Only of `agena broker`. */
  readonly slaveOf?: string
  readonly config?: string
  readonly set: readonly string[]
}

/** Below the folder where the command runs, so that people find it. */
const DATA_DIRECTORY_DEFAULT = 'agena-data'
export const SHARD_COUNT_MAX = 64

/** Help of both commands about shards. */
export const SHARDS_HELP = `
With --shards N, there are N brokers NAME-0, NAME-1 …, each in its own process. Their ports are 10
apart, and their stores are DIR/shard-0, DIR/shard-1 … Clients send to all of them. They
have the same settings, users, topics and groups. With auto, N follows the CPU and memory limits.
If DIR has the store of a single broker, that becomes the first shard, and keeps NAME and DIR.
  agena ready … brokers=HOST:PORT,… data=DIR shard-pids=N,… pid=N in=MS ms
A shard that exits is restarted. If it exits within a minute seven times in a row, all shards are
stopped, with exit code 1. SIGTERM to the process of one shard restarts it.
`

const ANY_HOSTS: ReadonlySet<string> = new Set(['0.0.0.0', '::'])
const LOOPBACK = /^(127\.|::1$|localhost$)/

/** Adds the options of {@link BrokerArguments}. */
export function withBrokerOptions(command: Command): Command {
  const withSettings = withEnvironment(command)
    .option('--data <dir>', `directory of the store (default: ${DATA_DIRECTORY_DEFAULT})`)
    .option('--tier <place>', 'keep history and a backup in s3://BUCKET/PREFIX or in a folder')
    .option('--host <address>', 'address to listen on (default: 127.0.0.1, this machine only)')
    .option('--broker-port <port>', 'port, 0 for a free one (default: 10911)', portArgument)
    .addOption(
      new Option(
        '--shards <n>',
        'number of brokers, each in its own process, to use more cores; or auto',
      )
        .argParser(shardsArgument)
        .env('AGENA_SHARDS'),
    )
    .option('-c, --config <file>', "a Java broker's broker.conf")
    .addOption(setOption())
  return withLogOptions(withProbeOptions(withSettings))
}

function shardsArgument(text: string): ShardCount {
  if (text === 'auto') return text
  try {
    return integerArgument(1, SHARD_COUNT_MAX)(text)
  } catch {
    throw new InvalidArgumentError(
      `It must be a whole number from 1 to ${SHARD_COUNT_MAX}, or auto.`,
    )
  }
}

/** The file of `-c`; undefined without that option. */
export async function configFileOf({
  config,
}: {
  readonly config?: string
}): Promise<ConfigFile | undefined> {
  if (config === undefined) return undefined
  const { readConfigFile } = await import('../protocol/properties-file.ts')
  return readConfigFile(config)
}

/** The sources of a broker's settings. */
export function brokerSources(
  options: BrokerArguments,
  file: BrokerConfigFile | undefined,
): BrokerConfigSources {
  return {
    defaults: { storeDirectory: DATA_DIRECTORY_DEFAULT },
    file,
    environment: options.environment,
    overrides: [...namedSettings(options), ...options.set],
  }
}

/** The options that are also settings, as `key=value`. */
function namedSettings(options: BrokerArguments): string[] {
  const named = {
    storePathRootDir: options.data,
    tier: options.tier,
    bindAddress: options.host,
    listenPort: options.brokerPort,
    slaveOf: options.slaveOf,
    ...logSettings(options),
  }
  return Object.entries(named)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => `${key}=${value}`)
}

/** Tells the user who can connect to an address. */
export function reachHint(host: string): string {
  if (LOOPBACK.test(host))
    return `Only this machine can connect: --host and accessControl let others in.`
  if (ANY_HOSTS.has(host)) return 'Every machine that reaches this one can connect.'
  return `Machines that reach ${host} can connect.`
}
