import { dirname } from 'node:path'
import { STORE_DEFAULTS } from '../../engine/store/store-options.ts'
import { BROKER_DEFAULTS } from '../../net/broker/options/broker-options.ts'
import { DATA_FORM_SETTINGS } from '../../net/broker/options/data-form-settings.ts'
import {
  MEANINGLESS_KEYS,
  OWN_KEYS,
  SETTINGS,
  type Setting,
} from '../../net/broker/options/settings-table.ts'
import { brokerSources } from '../../net/cli/broker-arguments.ts'
import type { SettingFact } from '../../net/console/setting-facts.ts'
import { NAME_SERVER_DEFAULTS } from '../../net/namesrv/name-server-options.ts'
import {
  expectedOf,
  isLiveSetting,
  JAVA_KEYS,
  settingOf,
  writeSettings,
} from '../../net/namesrv/setting-table.ts'
import { SECURITY_DEMANDS } from '../../net/remoting/security-settings.ts'
import { TLS_SETTINGS } from '../../net/remoting/tls/tls-settings.ts'
import { markdownTable } from '../markdown-table.ts'
import { type DocText, readExports } from './exported-docs.ts'
import { groupSettings } from './setting-groups.ts'
import { settingSentence, settingValue } from './setting-text.ts'

const HEAD = ['setting', 'default', 'live', 'meaning']

/** The text of docs/settings.md. */
export function settingsPage(): string {
  const groups = [...brokerGroups()].map(([title, rows]) => {
    return `### ${title}\n\n${markdownTable(HEAD, rows)}`
  })
  const withoutEffect = [...MEANINGLESS_KEYS].map(([key, why]) => [code(key), why])
  return `# Settings

\`-c FILE\` reads the properties file of a Java broker or name server as it is, and
\`--set key=value\` wins over it. Names and units are RocketMQ's.

- **live**: the setting [can change while the server runs](operating.md#changing-settings). The
  others are read at the start.
- **\\***: RocketMQ does not have this setting.
- A value that is not allowed stops the start. A key that is not on this page has no effect: a
  warning names it with its line, and after \`--set\` it is an error.

## Broker

${groups.join('\n\n')}

## TLS

Of brokers and name servers. [TLS](tls.md) explains them.

${markdownTable(['setting', 'default', 'meaning'], tlsRows())}

## Settings that stop a start

With any other value a broker does not start, since Agena does not support it. The
settings of access control stop a name server too, also \`authenticationEnabled=true\` and
\`authorizationEnabled=true\`, because it has no users.

${markdownTable(['setting', 'allowed', 'why'], soleValues())}

## Settings without effect

${markdownTable(['setting', 'why'], withoutEffect)}

## Name server

${markdownTable(HEAD, nameServerRows())}
`
}

/** What the console tells about each setting of a broker, as JSON. */
export function settingFacts(): string {
  const facts = [...brokerGroups().values()].flat().map((row): [string, SettingFact] => {
    const [name = '', , live = '', meaning = ''] = row
    const key = name.replace(/[`\\* ]/g, '')
    const setting = SETTINGS.get(key)
    const value = setting === undefined ? undefined : defaultOf(optionOf(setting))
    const text = value === undefined ? null : setting!.kind.write(value as never)
    return [key, { value: text, isLive: live !== '', meaning: meaning.replaceAll('`', '') }]
  })
  return `${JSON.stringify(Object.fromEntries(facts), null, 2)}\n`
}

/** The documentation of the fields of an interface, by name. */
function optionDocs(path: string, name: string): ReadonlyMap<string, DocText> {
  const options = readExports(path, [dirname(path)]).get(name)
  if (options === undefined) throw new Error(`${path} does not export ${name}`)
  return new Map(options.members.map((option) => [option.name, option]))
}

/** The rows of the broker settings that allow more than one value, by group. */
function brokerGroups(): ReadonlyMap<string, string[][]> {
  const docs = new Map([
    ...optionDocs('engine/store/store-options.ts', 'StoreOptions'),
    ...optionDocs('net/broker/options/broker-options.ts', 'BrokerOptions'),
  ])
  const settings = [...SETTINGS].filter(([, { kind }]) => kind.soleValue === undefined)
  const keys = new Map([...SETTINGS.values()].map((setting) => [optionOf(setting), setting.key]))
  const rows = settings.map(([key, setting]): [string, string[]] => {
    return [key, brokerRow(setting, docs.get(optionOf(setting)), keys)]
  })
  return groupSettings(new Map(rows))
}

function brokerRow(
  setting: Setting,
  doc: DocText | undefined,
  keys: ReadonlyMap<string, string>,
): string[] {
  const { key, kind, isLive } = setting
  const option = optionOf(setting)
  const value = defaultOf(option)
  const textOf = (word: string) => (kind.accepts(word) ? kind.write(word as never) : word)
  const described = { key, expected: kind.expected, textOf }
  const separator = Array.isArray(value) ? kind.write(['', ''] as never) : ''
  const several = separator === '' ? '' : ` Separate several by \`${separator}\`.`
  return [
    `${code(key)}${OWN_KEYS.has(key) ? ' \\*' : ''}`,
    value === undefined
      ? settingSentence(doc?.defaultText ?? '', described, keys)
      : settingValue(kind.write(value as never), option),
    isLive ? 'yes' : '',
    settingSentence(doc?.text ?? '', described, keys) + several,
  ]
}

function optionOf({ field, storeField }: Setting): string {
  return field ?? storeField ?? ''
}

/** The default of `agena broker`. Undefined when it depends on the machine. */
function defaultOf(option: string): unknown {
  const { defaults } = brokerSources({ set: [] }, undefined)
  return { ...STORE_DEFAULTS, ...BROKER_DEFAULTS, ...defaults }[option]
}

function soleValues(): string[][] {
  const ofData = [...SETTINGS, ...DATA_FORM_SETTINGS].flatMap(([key, { kind }]) => {
    const { soleValue } = kind
    return soleValue === undefined ? [] : [[key, [soleValue.word], soleValue.why] as const]
  })
  const unmet = [...SECURITY_DEMANDS].filter(([key]) => !SETTINGS.has(key))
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

function nameServerRows(): string[][] {
  const docs = optionDocs('net/namesrv/name-server-options.ts', 'NameServerOptions')
  const defaults = new Map(writeSettings(NAME_SERVER_DEFAULTS))
  const keys = new Map(JAVA_KEYS.map((key) => [settingOf(key) ?? '', key]))
  return JAVA_KEYS.flatMap((key) => {
    const option = settingOf(key)
    if (option === undefined) return []
    const described = { key, expected: expectedOf(option) }
    const doc = docs.get(option)
    const value = defaults.get(key)
    return [
      [
        code(key),
        value === undefined ? (doc?.defaultText ?? '') : settingValue(value, option),
        isLiveSetting(option) ? 'yes' : '',
        settingSentence(doc?.text ?? '', described, keys),
      ],
    ]
  })
}

function code(text: string): string {
  return `\`${text}\``
}
