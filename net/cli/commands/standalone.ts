import { Command, Option } from 'commander'
import type { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { stderrLogger } from '../../../engine/base/logger.ts'
import type {
  BrokerConfig,
  BrokerConfigSources,
  ParsedBrokerConfig,
} from '../../broker/options/broker-config.ts'
import { isOpenByChoice } from '../../broker/options/guards.ts'
import { shellWord } from '../../console/text/shell-word.ts'
import type { ConfigFile } from '../../protocol/properties-file.ts'
import { parseAddress } from '../../remoting/address.ts'
import { integerArgument, portArgument } from '../arguments.ts'
import {
  type BrokerArguments,
  brokerSources,
  configFileOf,
  reachHint,
  SHARDS_HELP,
  type ShardCount,
  withBrokerOptions,
} from '../broker-arguments.ts'
import { reachable } from '../health/local-servers.ts'
import type { ServeWeb } from '../lazy-console-server.ts'
import { hostNameOption, listenerOption } from '../repeated-options.ts'
import { createScanProgress } from '../scan-progress.ts'
import type { CheckedServer, ServerProcess } from '../server-process.ts'
import { brokerReload, type ConfigurableServer, type RunningSettings } from '../settings-reload.ts'

const REPLICA_COUNT_MAX = 8
/** With fewer brokers, no majority would be left after a loss. */
const CLUSTER_COUNT_MIN = 3

const EXAMPLES = `
Examples:
  agena standalone                                     data in ./agena-data
  agena standalone --host 0.0.0.0 --set accessControl=off    open to the whole network
  agena standalone --namesrv-port 0 --broker-port 0    free ports, for a test
  agena standalone --shards 4                          four brokers, to use more cores
  agena standalone --replicas 2                        a master and two slaves
  agena standalone --cluster 3                         three brokers with automatic failover
  agena standalone -c broker.conf                      the settings of a RocketMQ broker
  agena standalone --tier s3://BUCKET/PREFIX --set brokerName=broker-a
  agena standalone --set flushDiskType=ASYNC_FLUSH --set longPollingEnable=false
  agena standalone -c broker.conf --set brokerIP1=192.0.2.7  the broker's address for clients

When clients can send and consume, it prints one line on standard output:
  agena ready namesrv=HOST:PORT broker=HOST:PORT data=DIR pid=N in=MS ms
SIGTERM and Ctrl+C stop it. It flushes all messages before it exits.
SIGHUP reloads the file of -c; without one, it stops the broker, too.

With --replicas N, a master and N slaves run in processes of their own, to try out what happens when
one of them is killed: it is restarted after half a second. The slaves' ports are 10 apart, and
their stores are DIR/replica-1, DIR/replica-2 … With --set brokerRole=SYNC_MASTER, a message is
acknowledged when a slave has it, too.
  agena ready … broker=HOST:PORT slaves=HOST:PORT,… broker-pid=N slave-pids=N,…

With --cluster N, a controller elects the master among N brokers. It needs the program etcd. A
message is acknowledged when most brokers have it. Kill one by its pid, and watch the failover:
the log names the new master.
  agena ready … brokers=HOST:PORT,… broker-pids=N,…
${SHARDS_HELP}`

interface StandaloneArguments extends BrokerArguments {
  readonly namesrvPort?: number
  readonly listener: readonly string[]
  readonly autoAddress?: boolean
  readonly consoleHost?: string
  readonly consoleReadOnly?: boolean
  readonly consolePort?: number
  readonly consoleHostName: readonly string[]
  readonly replicas?: number
  readonly cluster?: number
}

/** `agena standalone`. */
export function standaloneCommand(): Command {
  const command = new Command('standalone')
    .description('Run a name server and a broker in one process.')
    .addOption(portOption('namesrv', 'port, 0 for a free one (default: 9876)'))
    .addOption(listenerOption().env('AGENA_LISTENERS'))
    .option('--auto-address', 'makes auto the default of brokerIP1')
    .addOption(
      portOption('console', 'port of the console, 0 for none (default: 8082, or the next)'),
    )
    .addOption(
      new Option(
        '--console-host <address>',
        'its address; others than loopback need access control or --console-read-only',
      ).env('AGENA_CONSOLE_HOST'),
    )
    .addOption(
      new Option('--console-read-only', 'the console rejects every change').env(
        'AGENA_CONSOLE_READ_ONLY',
      ),
    )
    .addOption(hostNameOption('--console-host-name').env('AGENA_CONSOLE_HOST_NAMES'))
  return withBrokerOptions(command)
    .addOption(
      new Option('--replicas <n>', 'number of slaves that replicate the broker, for development')
        .argParser(integerArgument(1, REPLICA_COUNT_MAX))
        .conflicts('shards'),
    )
    .addOption(
      new Option('--cluster <n>', 'number of brokers with automatic failover, for development')
        .argParser(integerArgument(CLUSTER_COUNT_MIN, REPLICA_COUNT_MAX))
        .conflicts(['shards', 'replicas']),
    )
    .addHelpText('after', EXAMPLES)
    .action(async (options: StandaloneArguments) => {
      const { runServer } = await import('../server-process.ts')
      await runServer(async () => withConsole(await start(options), options), options)
    })
}

/** `--NAME-port`, or the environment variable `AGENA_NAME_PORT`. */
function portOption(name: string, description: string): Option {
  const option = new Option(`--${name}-port <port>`, description)
  return option.argParser(portArgument).env(`AGENA_${name.toUpperCase()}_PORT`)
}

/** With the web server that has the brokers' metrics, if there is one. */
interface ServerWithWeb extends ServerProcess {
  readonly serveWeb: ServeWeb | undefined
  readonly config: BrokerConfig
}

/** Adds a console, which is loaded when somebody opens it. */
async function withConsole(
  { serveWeb, ...started }: ServerWithWeb,
  { consoleHost, consoleHostName, consolePort, consoleReadOnly }: StandaloneArguments,
): Promise<ServerProcess> {
  if (consolePort === 0) return started
  const openBeside = async () => {
    const { CONSOLE_PORT, LazyConsoleServer } = await import('../lazy-console-server.ts')
    const nameServers = [reachable(started.facts['namesrv'] ?? '')]
    return LazyConsoleServer.open({
      nameServers,
      serverTls: started.config.tls,
      isOpenByChoice: isOpenByChoice(started.config),
      host: consoleHost,
      isReadOnly: consoleReadOnly,
      hostNames: consoleHostName,
      firstPort: consolePort ?? CONSOLE_PORT,
      logger: stderrLogger,
      serve: serveWeb,
    })
  }
  if (consoleHost === undefined) return { ...started, openBeside }
  // Its guards may end the start, so the ready line waits for them.
  try {
    const beside = await openBeside()
    return { ...started, openBeside: async () => beside }
  } catch (error) {
    await started.server.close()
    throw error
  }
}

async function start(options: StandaloneArguments): Promise<ServerWithWeb> {
  const { shards, replicas, cluster } = options
  const settings = await readSettings(options)
  const { config, warnings } = settings
  const isOne = shards === undefined && replicas === undefined && cluster === undefined
  if (!isOne) for (const warning of warnings) stderrLogger.warn(warning)
  const { server, running, nameServerAddress, facts, serveWeb } = isOne
    ? await startOne(options, settings)
    : shards === undefined
      ? await startReplicas(options, config)
      : await startShards(options, settings, shards)
  const read = async (): Promise<BrokerConfig> => {
    const again = await readSettings(options)
    for (const warning of again.warnings) stderrLogger.warn(warning)
    return again.config
  }
  // The file does not list the command's own name server.
  const asInFile = (present: BrokerConfig): BrokerConfig => {
    const [first, ...others] = present.namesrvAddresses
    return first === nameServerAddress ? { ...present, namesrvAddresses: others } : present
  }
  return {
    server,
    serveWeb,
    facts: { namesrv: nameServerAddress, ...facts },
    config,
    healthChecks: () => server.healthChecks(),
    hints: hintsOf(nameServerAddress),
    reload: brokerReload({
      started: config,
      read,
      running: async () => (await running()).map(asInFile),
      server,
    }),
  }
}

interface ReadSettings extends ParsedBrokerConfig {
  readonly configFile: ConfigFile | undefined
}

async function readSettings(options: StandaloneArguments): Promise<ReadSettings> {
  const { parseBrokerConfig } = await import('../../broker/options/broker-config.ts')
  const configFile = await configFileOf(options)
  const parsed = parseBrokerConfig(sourcesOf(options, configFile))
  stderrLogger.configure?.(parsed.config)
  return { ...parsed, configFile }
}

function sourcesOf(
  options: StandaloneArguments,
  file: ConfigFile | undefined,
): BrokerConfigSources {
  const sources = brokerSources(options, file)
  const brokerIP1 = options.autoAddress === true ? 'auto' : undefined
  return { ...sources, defaults: { ...sources.defaults, brokerIP1 } }
}

interface StartedStandalone {
  readonly serveWeb?: ServeWeb
  readonly server: Lifecycle & ConfigurableServer & CheckedServer
  readonly running: RunningSettings
  readonly nameServerAddress: string
  readonly facts: Readonly<Record<string, string>>
}

async function startOne(
  options: StandaloneArguments,
  { config, configFile }: ReadSettings,
): Promise<StartedStandalone> {
  const { data, host, namesrvPort, brokerPort } = options
  const { startStandalone } = await import('../../standalone/index.ts')
  const { prepareUnsharded } = await import('../shards/shard-directories.ts')
  await prepareUnsharded(config.storeDirectory)
  if (config.store.tier) {
    await (await import('../shards/shard-count.ts')).warnOfTieredShards(config, stderrLogger)
  }
  const { defaults, environment, overrides } = sourcesOf(options, configFile)
  const server = await startStandalone({
    dataDirectory: data,
    host,
    namesrvPort,
    listeners: options.listener,
    brokerPort,
    broker: defaults,
    configFile,
    environment,
    overrides,
    logger: stderrLogger,
    onScanProgress: createScanProgress(),
  })
  const { nameServerAddress, brokerAddress, dataDirectory } = server
  return {
    server,
    running: async () => [server.broker.config],
    serveWeb: (web) => server.broker.serveWeb(web),
    nameServerAddress,
    facts: { broker: brokerAddress, data: dataDirectory },
  }
}

/** Starts only the name server in this process, which therefore loads no broker's code. */
async function startShards(
  { listener, namesrvPort }: StandaloneArguments,
  { config, configFile }: ReadSettings,
  shardCount: ShardCount,
): Promise<StartedStandalone> {
  const { ShardedStandalone } = await import('../shards/sharded-standalone.ts')
  const { shardFacts } = await import('../shards/shard-group.ts')
  const server = await ShardedStandalone.start({
    config,
    configFile,
    shardCount,
    namesrvPort,
    listeners: listener,
    logger: stderrLogger,
  })
  const facts = shardFacts(server.shards, config.storeDirectory)
  const serveWeb: ServeWeb = (web) => server.shards.serveWeb(web)
  const running: RunningSettings = async () => server.shards.runningSettings
  return { server, running, serveWeb, nameServerAddress: server.nameServer.address, facts }
}

/** Starts only the name server in this process, too. */
async function startReplicas(
  { cluster, listener, namesrvPort, replicas = 0 }: StandaloneArguments,
  config: BrokerConfig,
): Promise<StartedStandalone> {
  const { ReplicatedStandalone, replicaFacts, clusterFacts } = await import(
    '../replicas/replicated-standalone.ts'
  )
  const { prepareUnsharded } = await import('../shards/shard-directories.ts')
  await prepareUnsharded(config.storeDirectory)
  const isElected = cluster !== undefined
  const server = await ReplicatedStandalone.start({
    config,
    // The master is one of them.
    brokerCount: cluster ?? replicas + 1,
    isElected,
    namesrvPort,
    listeners: listener,
    logger: stderrLogger,
  })
  const facts = (isElected ? clusterFacts : replicaFacts)(server, config.storeDirectory)
  const running: RunningSettings = () => server.runningSettings()
  return { server, running, nameServerAddress: server.nameServer.address, facts }
}

function hintsOf(nameServerAddress: string): string[] {
  const { host } = parseAddress(nameServerAddress)
  const names = `-n ${shellWord(reachable(nameServerAddress))}`
  // A second terminal lacks npm's PATH. Without the flag, npx could fetch a stranger's package.
  const isUnderNpm = process.env['npm_command'] !== undefined
  const agena = isUnderNpm ? 'npx --no-install agena' : 'agena'
  return [
    '',
    reachHint(host),
    isUnderNpm ? 'In a second terminal, in this folder:' : 'In a second terminal:',
    `  echo 'hello' | ${agena} produce ${names} -t Greetings`,
    `  ${agena} consume ${names} -t Greetings -g readers --from first`,
    'Ctrl+C stops it.',
  ]
}
