import { dirname } from 'node:path'
import { SETTINGS } from '../../net/broker/options/settings-table.ts'
import { DATA_FORM_KEYS, MEANINGLESS_KEYS } from '../../net/broker/options/unsupported-keys.ts'
import { brokerSources } from '../../net/cli/broker-arguments.ts'
import type { SettingFact } from '../../net/console/setting-facts.ts'
import { SETTINGS as NAME_SERVER_SETTINGS } from '../../net/namesrv/name-server-settings.ts'
import { SECURITY_DEMANDS } from '../../net/remoting/security-settings.ts'
import { TLS_SETTINGS } from '../../net/remoting/tls/tls-settings.ts'
import { variableOf } from '../../net/settings/environment.ts'
import { JAVA_KEYS } from '../../net/settings/java-keys.ts'
import type { SettingTable } from '../../net/settings/setting-table.ts'
import { markdownTable } from '../markdown-table.ts'
import { type DocText, type RowDoc, readExports, readRows } from './exported-docs.ts'
import { settingSentence, settingValue } from './setting-text.ts'

/** What the manual says about a setting. */
export interface Described extends SettingFact {
  readonly key: string
  /** Its place in the options of a program. */
  readonly option: string
  readonly heading: string
  readonly defaultText: string
}

const EXAMPLE_KEYS = ['flushDiskType', 'brokerIP1', 'tls.server.keyPassword']
const HEAD = ['setting', 'default', 'live', 'meaning']

/** The text of docs/settings.md. */
export function settingsPage(): string {
  const broker = brokerSettings()
  const groups = [...new Set(broker.map(({ heading }) => heading))].map((title) => {
    const rows = broker.filter(({ heading }) => heading === title)
    const cells = rows.map((row) => cellsOf(row, !JAVA_KEYS.has(row.key)))
    return `### ${title}\n\n${markdownTable(HEAD, cells)}`
  })
  const nameServer = nameServerSettings().map((row) => cellsOf(row, false))
  const withoutEffect = [...MEANINGLESS_KEYS].map(([key, why]) => [code(key), why])
  return `# Settings

\`-c FILE\` reads the properties file of a Java broker or name server unchanged. Names and units are
RocketMQ's. [Environment variables](#environment-variables) override the file, options such as
\`--host\` override both, and \`--set key=value\` overrides all.

- **live**: the setting [can change while the server runs](operating.md#changing-settings). The
  others are read at the start.
- **\\***: RocketMQ does not have this setting.
- **Option**: its name in \`BrokerOptions\` or \`NameServerOptions\`, where that differs. Options
  whose names end in \`Ms\` are in milliseconds.
- An invalid value prevents the start. A key that is not on this page has no effect: a
  warning names it with its line, and after \`--set\` it is an error.

## Environment variables

A setting's variable is \`AGENA_\` and its key in upper case, with underscores between the words:

${markdownTable(['setting', 'variable'], variableRows())}

- With \`_FILE\` appended, the variable names a file that has the value. Use that for secrets:
  \`AGENA_INIT_AUTHENTICATION_USER_FILE=/run/secrets/admin\`. Setting both forms is an error.
  Logs, \`getBrokerConfig\` and saved settings show no password; the store keeps those of
  [users](access-control.md#limits).
- Underscores after the prefix make no difference. An empty variable counts as unset.
- A warning names each \`AGENA_\` variable without effect, but never its value. The variables that
  Kubernetes sets for Services, such as \`AGENA_PORT=tcp://…\`, are ignored.
- A variable overrides the file at every start, also after \`updateBrokerConfig\` has changed that.
- In \`agena standalone\`, the settings are the broker's. Options that are not settings have
  variables of their own, such as \`AGENA_NAMESRV_PORT\` and \`AGENA_SHARDS\`: see \`--help\`.
- \`NAMESRV_ADDR\` is only a default for \`namesrvAddr\`, as in RocketMQ.

## Broker

${groups.join('\n\n')}

## TLS

These apply to brokers and name servers. [TLS](tls.md) explains them.

${markdownTable(['setting', 'default', 'meaning'], tlsRows())}

## Settings that prevent the start

With any other value a broker does not start, since Agena does not support it. The
settings of access control prevent the start of a name server too, including \`aclEnable=true\`,
\`authenticationEnabled=true\` and \`authorizationEnabled=true\`, because it has no users.

${markdownTable(['setting', 'allowed', 'why'], soleValues())}

## Settings without effect

${markdownTable(['setting', 'why'], withoutEffect)}

## Name server

${markdownTable(HEAD, nameServer)}
`
}

function variableRows(): string[][] {
  return EXAMPLE_KEYS.map((key) => [code(key), code(variableOf(key))])
}

/** What the console tells about each setting of a broker, as JSON. */
export function settingFacts(): string {
  const facts = brokerSettings().map(({ key, value, isLive, meaning }): [string, SettingFact] => {
    return [key, { value, isLive, meaning: meaning.replaceAll('`', '') }]
  })
  return `${JSON.stringify(Object.fromEntries(facts), null, 2)}\n`
}

/** The documentation of the fields of an interface, by name. */
function optionDocs(path: string, name: string): ReadonlyMap<string, DocText> {
  const options = readExports(path, [dirname(path)]).get(name)
  if (options === undefined) throw new Error(`${path} does not export ${name}`)
  return new Map(options.members.map((option) => [option.name, option]))
}

/** The settings of a broker, with the defaults of the command line. */
export function brokerSettings(): Described[] {
  const storeDocs = optionDocs('engine/store/store-options.ts', 'StoreOptions')
  const storeRows = readRows('net/broker/options/store-settings.ts', 'STORE_KEYS')
  const docs = new Map(readRows('net/broker/options/broker-rows.ts', 'BROKER_ROWS'))
  for (const [option, row] of storeRows) docs.set(option, { ...row, ...storeDocs.get(option) })
  // `agena broker` has defaults of its own.
  const { defaults } = brokerSources({ set: [] }, undefined)
  return describe(SETTINGS, docs, { ...defaults }).map((one) => {
    return storeRows.has(one.option) ? { ...one, option: `store.${one.option}` } : one
  })
}

/** The settings of a name server. */
export function nameServerSettings(): Described[] {
  const docs = readRows('net/namesrv/name-server-rows.ts', 'NAME_SERVER_ROWS')
  return describe(NAME_SERVER_SETTINGS, docs, {})
}

function describe(
  table: SettingTable,
  docs: ReadonlyMap<string, RowDoc>,
  defaults: Readonly<Record<string, unknown>>,
): Described[] {
  const keys = new Map([...table.byOption].map(([option, { key }]) => [option, key]))
  return [...table.byKey.values()].map(({ key, option, kind, isLive, default: ofRow }) => {
    const doc = docs.get(option)
    if (doc === undefined || doc.text === '') throw new Error(`${option} has no description`)
    const textOf = (word: string) => (kind.accepts(word) ? kind.write(word) : word)
    const sentence = (text: string) => settingSentence(text, { key, ...kind, textOf }, keys)
    const byDefault = defaults[option] ?? ofRow
    const value = byDefault === undefined ? null : kind.write(byDefault)
    const several = Array.isArray(byDefault)
      ? ` Separate several by \`${kind.write(['', ''])}\`.`
      : ''
    return {
      key,
      option,
      isLive,
      value,
      heading: doc.heading,
      defaultText:
        value === null ? sentence(doc.defaultText || 'none') : settingValue(value, option),
      meaning: sentence(doc.text) + several,
    }
  })
}

function cellsOf(
  { key, option, defaultText, isLive, meaning }: Described,
  isOwn: boolean,
): string[] {
  return [
    isOwn ? `${code(key)} \\*` : code(key),
    defaultText,
    isLive ? 'yes' : '',
    option === key ? meaning : `${meaning} Option: ${code(option)}.`,
  ]
}

function soleValues(): string[][] {
  const ofData = [...DATA_FORM_KEYS].map(([key, { word, why }]) => [key, [word], why] as const)
  const unmet = [...SECURITY_DEMANDS].filter(([key]) => !SETTINGS.byKey.has(key))
  const ofSecurity = unmet.map(([key, demand]) => {
    const why = `Agena does not have ${demand.protection}`
    return [key, demand.offValues.filter((word) => word !== ''), why] as const
  })
  return [...ofData, ...ofSecurity].map(([key, words, why]) => {
    return [code(key), words.map((word) => settingValue(word, key)).join(', '), why]
  })
}

function tlsRows(): string[][] {
  const docs = optionDocs('net/remoting/tls/tls-options.ts', 'TlsOptions')
  const keys = new Map([...TLS_SETTINGS].reverse().map(([key, { option }]) => [option ?? '', key]))
  return [...TLS_SETTINGS].map(([key, { option = '', note, expected }]) => {
    const doc = docs.get(option)
    const described = { key, expected }
    const name = `${code(key)}${key === 'tls.client.serverName' ? ' \\*' : ''}`
    if (doc === undefined || note !== undefined) return [name, '', note ?? '']
    const texts = [doc.defaultText ?? '', doc.text].map((text) => {
      return settingSentence(text, described, keys).replaceAll(/'(\w+)'/g, '`$1`')
    })
    return [name, ...texts]
  })
}

function code(text: string): string {
  return `\`${text}\``
}
