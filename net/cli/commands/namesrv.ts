import process from 'node:process'
import { Command, Option } from 'commander'
import { stderrLogger } from '../../../engine/base/logger.ts'
import { shellWord } from '../../console/text/shell-word.ts'
import type { NameServerOptions } from '../../namesrv/index.ts'
import { withoutCredentials } from '../../protocol/secrets.ts'
import type { GivenSources } from '../../settings/saved-settings.ts'
import { portArgument, urlsArgument } from '../arguments.ts'
import { configFileOf } from '../broker-arguments.ts'
import { type EnvironmentArguments, withEnvironment } from '../environment.ts'
import { type ProbeArguments, withProbeOptions } from '../health/probe-arguments.ts'
import { beginLog, type LogArguments, logSettings, withLogOptions } from '../log-arguments.ts'
import { kvConfigPathOf, nameServerHome } from '../name-server-home.ts'
import { listenerOption, setOption } from '../repeated-options.ts'
import type { ServerProcess } from '../server-process.ts'

const EXAMPLES = `
Examples:
  agena namesrv                                on 127.0.0.1:9876
  agena namesrv --host 0.0.0.0 --set brokerAllowedHosts=10.0.0.0/24
      for other machines too; the brokers of that network may register
  agena namesrv -c /etc/rocketmq/namesrv.conf  the settings of a RocketMQ name server
  agena namesrv --listener external:9877       a second port, for clients outside a NAT
  agena namesrv --controller http://127.0.0.1:2379
      also elects the masters of brokers with enableControllerMode=true
  AGENA_ETCD_PASSWORD=… agena namesrv --controller https://etcd-1:2379 \\
      --etcd-user agena --etcd-ca ca.pem --etcd-cert c.pem --etcd-key c.key
      the same with authentication and mutual TLS

When it accepts requests, it prints one line on standard output:
  agena ready namesrv=HOST:PORT pid=N in=MS ms
SIGTERM and Ctrl+C stop it. SIGHUP reloads the file of -c; without one, it stops, too.
KV configs, and without -c changed settings, are saved in ~/namesrv.
`

const PASSWORD_VARIABLE = 'AGENA_ETCD_PASSWORD'

interface NameServerArguments extends EnvironmentArguments, LogArguments, ProbeArguments {
  readonly host?: string
  readonly port?: number
  readonly listener: readonly string[]
  readonly config?: string
  readonly set: readonly string[]
  readonly controller?: readonly string[]
  readonly etcdUser?: string
  readonly etcdCa?: string
  readonly etcdCert?: string
  readonly etcdKey?: string
}

/** `agena namesrv`. */
export function namesrvCommand(): Command {
  const command = new Command('namesrv')
    .description('Run a name server, which serves the routes of topics to clients.')
    .option('--host <address>', 'address to listen on (default: 127.0.0.1)')
    .option('-p, --port <port>', 'port, 0 for a free one (default: 9876)', portArgument)
    .addOption(listenerOption())
    .option('-c, --config <file>', "a RocketMQ name server's properties file")
    .addOption(setOption())
    .option(
      '--controller <urls>',
      "elect masters, with the groups in etcd at these URLs, separated by ';'",
      urlsArgument,
    )
    .addOption(etcdOption('user <name>', 'etcd user, with the password in AGENA_ETCD_PASSWORD'))
    .addOption(etcdOption('ca <file>', "CA of etcd's certificates"))
    .addOption(etcdOption('cert <file>', 'client certificate for etcd'))
    .addOption(etcdOption('key <file>', 'private key of that certificate'))
    .addOption(new Option('--etcd-password <password>').hideHelp())
    .configureOutput({ outputError: (text, write) => write(withoutCredentials(text)) })
  // As an unknown option, it would be quoted with its value.
  command.on('option:etcd-password', () => {
    command.error('error: other users can read arguments: set AGENA_ETCD_PASSWORD instead')
  })
  withEnvironment(command, PASSWORD_VARIABLE)
  return withLogOptions(withProbeOptions(command))
    .addHelpText('after', EXAMPLES)
    .action(async (options: NameServerArguments) => {
      const { runServer } = await import('../server-process.ts')
      await runServer(() => startNameServer(options), options)
    })
}

/** `--etcd-NAME`, or the environment variable `AGENA_ETCD_NAME`. */
function etcdOption(usage: string, description: string): Option {
  const [name = ''] = usage.split(' ')
  return new Option(`--etcd-${usage}`, description).env(`AGENA_ETCD_${name.toUpperCase()}`)
}

async function startNameServer(given: NameServerArguments): Promise<ServerProcess> {
  const { NameServer, parseNameServerOptions } = await import('../../namesrv/index.ts')
  const options = await readOptions(given)
  const started = parseNameServerOptions(options)
  const server = await NameServer.start(options)
  server.settings.given = await sourcesOf(given)
  if (started.kvConfigPath === undefined && started.port !== 0) {
    const remedy = 'set kvConfigPath and -c, or make HOME writable'
    stderrLogger.warn(`a restart loses ordered topics and changed settings: ${remedy}`)
  }
  const folder = nameServerHome(started.port)
  if (folder !== undefined && (started.configFile ?? started.configStorePath) === undefined) {
    await server.settings.keepIn([folder])
  }
  return {
    server,
    facts: { namesrv: server.address },
    healthChecks: () => server.healthChecks(),
    hints: [
      '',
      `In a second terminal: agena broker -n ${shellWord(server.address)}`,
      'Ctrl+C stops it.',
    ],
    reload: async () => {
      const { SETTINGS } = await import('../../namesrv/name-server-settings.ts')
      const next = parseNameServerOptions(await readOptions(given))
      const difference = SETTINGS.difference({ started, running: [server.config], next })
      await server.configure(difference.options)
      return difference
    },
  }
}

/** The keys of the settings that override the file. */
async function sourcesOf(given: NameServerArguments): Promise<GivenSources> {
  const { SETTINGS, withOverrides, withVariables } = await import(
    '../../namesrv/name-server-settings.ts'
  )
  const entriesOf = ({ tls: _, ...options }: NameServerOptions, source: 'variable' | 'flag') =>
    [...SETTINGS.write(options).keys()].map((key) => [key, source] as const)
  return Object.fromEntries([
    ...entriesOf(withVariables({}, given.environment ?? {}).options, 'variable'),
    ...entriesOf(withOverrides(logSettings(given), given.set), 'flag'),
  ])
}

async function readOptions(given: NameServerArguments): Promise<NameServerOptions> {
  const { readNameServerProperties, withOverrides, withVariables } = await import(
    '../../namesrv/index.ts'
  )
  const { config, controller, host, port } = given
  const configFile = await configFileOf(given)
  const file = readNameServerProperties(configFile?.properties ?? [], config)
  const { options, warnings } = withVariables(file.options, given.environment ?? {})
  const all = { ...options, ...logSettings(given) }
  beginLog(withOverrides(all, given.set))
  for (const { key, line, isKnown, hint } of file.ignored) {
    const why = isKnown ? 'it has no effect here' : 'there is no such setting'
    stderrLogger.warn(`${config} line ${line}: ${key}: ${why}${hint}`)
  }
  for (const warning of warnings) stderrLogger.warn(warning)
  const named = {
    ...all,
    host: host ?? options.host,
    port: port ?? options.port,
    listeners: given.listener.length > 0 ? given.listener : options.listeners,
    controllerEtcdUrls: controller ?? options.controllerEtcdUrls,
    // An empty environment variable counts as unset.
    controllerEtcdUser: given.etcdUser || options.controllerEtcdUser,
    controllerEtcdPassword: process.env[PASSWORD_VARIABLE] || options.controllerEtcdPassword,
    controllerEtcdCaPath: given.etcdCa || options.controllerEtcdCaPath,
    controllerEtcdCertPath: given.etcdCert || options.controllerEtcdCertPath,
    controllerEtcdKeyPath: given.etcdKey || options.controllerEtcdKeyPath,
    configFile,
    logger: stderrLogger,
  }
  const complete = withOverrides(named, given.set)
  const { kvConfigPath = kvConfigPathOf(complete.port, complete.configFile !== undefined) } =
    complete
  return { ...complete, kvConfigPath }
}
