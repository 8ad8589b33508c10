import { Command } from 'commander'
import type { Lifecycle } from '../../../engine/base/lifecycle.ts'
import { stderrLogger } from '../../../engine/base/logger.ts'
import type { InstanceExtras } from '../../broker/broker-instance.ts'
import type { BrokerConfig, BrokerConfigFile } from '../../broker/options/broker-config.ts'
import { nameServersArgument } from '../arguments.ts'
import {
  type BrokerArguments,
  brokerSources,
  configFileOf,
  reachHint,
  SHARDS_HELP,
  type ShardCount,
  withBrokerOptions,
} from '../broker-arguments.ts'
import { givenNameServers, NAME_SERVERS_VARIABLE } from '../name-servers.ts'
import { createScanProgress } from '../scan-progress.ts'
import type { CheckedServer, ServerProcess } from '../server-process.ts'
import { brokerReload, type ConfigurableServer, type RunningSettings } from '../settings-reload.ts'

const EXAMPLES = `
Examples:
  agena broker -n 127.0.0.1:9876                      one name server
  agena broker -n 'ns1:9876;ns2:9876'                 two, also of RocketMQ
  agena broker -c /etc/rocketmq/broker.conf           the settings of a RocketMQ broker
  agena broker --slave-of 10.0.0.1:10911              a slave that replicates that broker

When it accepts requests, it prints one line on standard output:
  agena ready broker=HOST:PORT data=DIR pid=N in=MS ms
SIGTERM and Ctrl+C stop it. It flushes all messages before it exits.
SIGHUP reloads the file of -c; without one, it stops the broker, too.
${SHARDS_HELP}`

interface BrokerCommandArguments extends BrokerArguments {
  readonly namesrv?: string
}

/** `agena broker`. */
export function brokerCommand(): Command {
  const command = new Command('broker')
    .description('Run a broker that registers with name servers.')
    .option('-n, --namesrv <addresses>', "name servers, separated by ';'", nameServersArgument)
  return withBrokerOptions(command)
    .option('--slave-of <address>', 'replicate the master at this address (its client port)')
    .addHelpText('after', EXAMPLES)
    .action(async (options: BrokerCommandArguments) => {
      const { runServer } = await import('../server-process.ts')
      await runServer((reportHealth) => start(options, reportHealth), options)
    })
}

interface StartedBrokers {
  readonly server: Lifecycle & ConfigurableServer & CheckedServer
  readonly running: RunningSettings
  readonly facts: Readonly<Record<string, string>>
}

async function start(
  options: BrokerCommandArguments,
  onClosed: () => void,
): Promise<ServerProcess> {
  const { shards } = options
  const { config, configFile } = await readSettings(options)
  const { running, ...started } =
    shards === undefined
      ? await startOne(config, { configFile, onClosed })
      : await startShards({ config, configFile }, shards)
  const known = ((await running())[0] ?? config).namesrvAddresses.join(';')
  const read = async () => (await readSettings(options)).config
  return {
    ...started,
    config,
    healthChecks: () => started.server.healthChecks(),
    reload: brokerReload({ started: config, read, running, server: started.server }),
    hints: [
      '',
      reachHint(config.listenHost),
      known === ''
        ? `It registers with no name server: -n or ${NAME_SERVERS_VARIABLE} names some.`
        : `Name servers: ${known}`,
      'Ctrl+C stops it.',
    ],
  }
}

interface ReadSettings {
  readonly config: BrokerConfig
  readonly configFile: BrokerConfigFile | undefined
}

async function readSettings(options: BrokerCommandArguments): Promise<ReadSettings> {
  const { parseBrokerConfig } = await import('../../broker/options/broker-config.ts')
  const { namesrv, set } = options
  const configFile = await configFileOf(options)
  const nameServers = namesrv === undefined ? [] : [`namesrvAddr=${namesrv}`]
  const sources = brokerSources({ ...options, set: [...nameServers, ...set] }, configFile)
  const known = givenNameServers()
  const defaults = { ...sources.defaults, namesrvAddresses: known.length > 0 ? known : undefined }
  const { config, warnings } = parseBrokerConfig({ ...sources, defaults })
  stderrLogger.configure?.(config)
  for (const warning of warnings) stderrLogger.warn(warning)
  return { config, configFile }
}

async function startOne(
  config: BrokerConfig,
  extras: Pick<InstanceExtras, 'configFile' | 'onClosed'>,
): Promise<StartedBrokers> {
  const { Broker } = await import('../../broker/broker.ts')
  const { prepareUnsharded } = await import('../shards/shard-directories.ts')
  await prepareUnsharded(config.storeDirectory)
  if (config.store.tier) {
    await (await import('../shards/shard-count.ts')).warnOfTieredShards(config, stderrLogger)
  }
  const server = await Broker.start(config, {
    ...extras,
    logger: stderrLogger,
    onScanProgress: createScanProgress(),
  })
  return {
    server,
    running: async () => [server.config],
    facts: { broker: server.listenAddress, data: server.config.storeDirectory },
  }
}

async function startShards(
  { config, configFile }: ReadSettings,
  shardCount: ShardCount,
): Promise<StartedBrokers> {
  const { ShardGroup, shardFacts } = await import('../shards/shard-group.ts')
  const server = await ShardGroup.start({ config, configFile, shardCount, logger: stderrLogger })
  const running: RunningSettings = async () => server.runningSettings
  return { server, running, facts: shardFacts(server, config.storeDirectory) }
}
