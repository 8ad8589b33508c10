/** Compares the defaults of Agena's settings with those that gen-keys found in RocketMQ's jars. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { JAVA_BEHAVIOR } from '../../net/settings/java-defaults.ts'
import { ROCKETMQ_VERSION } from '../java/jar-generator.ts'
import { markdownTable } from '../markdown-table.ts'
import { packageRoot } from '../package-root.ts'
import { settingValue } from './setting-text.ts'
import { brokerSettings, type Described, nameServerSettings } from './settings-page.ts'

/** RocketMQ's default of each key; null where it has no fixed one. */
type Defaults = Readonly<Record<string, string | null>>

const BLOCK = /(?<=<!-- generated: defaults -->\n).*?(?=<!-- end -->)/s
const NAME_SERVER_CLASS = 'common.namesrv.NamesrvConfig'
const LISTENER_CLASS = 'remoting.netty.NettyServerConfig'
/** BrokerStartup and NamesrvStartup set these before they read a file. */
const BROKER_STARTUP: Defaults = { listenPort: '10911', haListenPort: '0' }
const NAME_SERVER_STARTUP: Defaults = { listenPort: '9876' }
/** Agena derives these from other settings. While those are not set, the result is RocketMQ's. */
const DERIVED_ALIKE = new Set(['brokerRole', 'brokerId', 'authorizationEnabled'])

/** The text of docs/migration.md, with a current table of the defaults that differ. */
export function migrationPage(): string {
  const { broker, nameServer } = javaDefaults()
  return withTables('docs/migration.md', [
    markdownTable(['broker', 'Agena', 'RocketMQ'], differingDefaults(brokerSettings(), broker)),
    markdownTable(
      ['name server', 'Agena', 'RocketMQ'],
      differingDefaults(nameServerSettings(), nameServer),
    ),
  ])
}

/** The text of CHANGELOG.md, with the broker's lines that `agena migrate check` suggests. */
export function changelog(): string {
  const { broker } = javaDefaults()
  const rows = differingDefaults(brokerSettings(), broker).map(([name = '', own = '']) => {
    const key = name.replaceAll('`', '')
    return [name, own, `\`${key}=${broker[key]}\``]
  })
  const heads = ['setting', "Agena's default", "line that restores RocketMQ's"]
  return withTables('CHANGELOG.md', [markdownTable(heads, rows)])
}

function withTables(path: string, tables: readonly string[]): string {
  const page = readFileSync(join(packageRoot, path), 'utf8')
  if (!BLOCK.test(page)) throw new Error(`${path} has no block for the defaults`)
  return page.replace(BLOCK, () => `\n${tables.join('\n\n')}\n\n`)
}

function javaDefaults(): Record<'broker' | 'nameServer', Defaults> {
  const snapshot = join(packageRoot, `scripts/keys-${ROCKETMQ_VERSION}.json`)
  const classes: Readonly<Record<string, Defaults>> = JSON.parse(readFileSync(snapshot, 'utf8'))
  const { [NAME_SERVER_CLASS]: ofNameServer, ...ofBroker } = classes
  const behavior = Object.fromEntries(JAVA_BEHAVIOR)
  return {
    broker: Object.assign({}, ...Object.values(ofBroker), BROKER_STARTUP, behavior),
    nameServer: { ...classes[LISTENER_CLASS], ...ofNameServer, ...NAME_SERVER_STARTUP },
  }
}

/** Key, Agena's default and RocketMQ's, for each setting of both in which they differ. */
export function differingDefaults(
  settings: readonly Pick<Described, 'key' | 'option' | 'value' | 'defaultText'>[],
  defaults: Defaults,
): string[][] {
  return settings.flatMap(({ key, option, value, defaultText }) => {
    const theirs = defaults[key]
    if (theirs === undefined || (value === null && DERIVED_ALIKE.has(key))) return []
    if ((value ?? '') === (theirs ?? '')) return []
    return [[`\`${key}\``, defaultText, settingValue(theirs ?? '', option)]]
  })
}
