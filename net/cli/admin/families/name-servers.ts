import { format, shown } from '../java-format.ts'
import { NotFoundError } from '../not-found-error.ts'
import { withoutFailures } from '../reported.ts'
import { required, subcommand } from '../subcommand.ts'
import { BROKER, TEXT } from '../value-kinds.ts'

const NAMESPACE = required('s', 'namespace', 'name of the table', TEXT)
const KEY = required('k', 'key', 'name of the entry', TEXT)
const BROKER_OPTION = required('b', 'brokerName', 'name of the broker', BROKER)

export const nameServerCommands = [
  subcommand({
    name: 'getNamesrvConfig',
    about: 'Shows the settings of the name servers.',
    options: {},
    ask: async (admin, _, context) =>
      withoutFailures(await admin.nameServers.list(), context, async (address) => {
        return { address, settings: await admin.nameServers.config(address) }
      }),
    text: (servers) => servers.flatMap(settingLines),
  }),
  subcommand({
    name: 'updateNamesrvConfig',
    about: 'Changes a setting of the name servers.',
    options: {
      key: required('k', 'key', 'name of the setting, as in namesrv.conf', TEXT),
      value: required('v', 'value', 'its new value', TEXT),
    },
    ask: async (admin, { key, value }, context) => {
      const addresses = await admin.nameServers.list()
      const settings = new Map([[key, value]])
      const changed = await withoutFailures(addresses, context, async (address) => {
        const warning = await admin.nameServers.changeConfig(address, settings)
        if (warning !== undefined) context.warn(`${address}: ${warning}`)
        return address
      })
      return { nameServers: changed, key, value }
    },
    text: ({ key, nameServers, value }) => {
      if (nameServers.length === 0) return []
      return [`update name server config success!${shown(nameServers)}`, `${key} : ${value}`]
    },
  }),
  subcommand({
    name: 'updateKvConfig',
    about: 'Stores a KV config on the name servers.',
    options: { namespace: NAMESPACE, key: KEY, value: required('v', 'value', 'the text', TEXT) },
    ask: async (admin, entry) => {
      await admin.nameServers.putValue(entry)
      return entry
    },
    text: () => ['create or update kv config to namespace success.'],
  }),
  subcommand({
    name: 'deleteKvConfig',
    about: 'Deletes a KV config from the name servers.',
    options: { namespace: NAMESPACE, key: KEY },
    ask: async (admin, { key, namespace }) => {
      await admin.nameServers.deleteValue(namespace, key)
      return { namespace, key }
    },
    text: () => ['delete kv config from namespace success.'],
  }),
  subcommand({
    name: 'wipeWritePerm',
    about: 'Drains a broker: removes the write permission from its routes.',
    options: { broker: BROKER_OPTION },
    ask: async (admin, { broker }, context) =>
      withoutFailures(await admin.nameServers.list(), context, async (nameServer) => {
        return {
          nameServer,
          topicCount: checked(
            await admin.nameServers.wipeWritePermission(nameServer, broker),
            broker,
          ),
        }
      }),
    text: (changed, { broker }) =>
      changed.map(({ nameServer, topicCount }) => {
        const place = `broker[${broker}] in name server[${nameServer}]`
        return `wipe write perm of ${place} OK, ${topicCount}`
      }),
  }),
  subcommand({
    name: 'addWritePerm',
    about: 'Restores the write permission of a broker after wipeWritePerm.',
    options: { broker: BROKER_OPTION },
    ask: async (admin, { broker }, context) =>
      withoutFailures(await admin.nameServers.list(), context, async (nameServer) => {
        return {
          nameServer,
          topicCount: checked(
            await admin.nameServers.addWritePermission(nameServer, broker),
            broker,
          ),
        }
      }),
    text: (changed, { broker }) =>
      changed.map(({ nameServer, topicCount }) => {
        const place = `broker[${broker}] in name server[${nameServer}]`
        return `add write perm of ${place} OK, ${topicCount}`
      }),
  }),
]

/** Every registered broker has topics. */
function checked(topicCount: number, broker: string): number {
  if (topicCount > 0) return topicCount
  throw new NotFoundError(`a name server has no broker ${broker}: see agena admin clusterList`)
}

/** The settings of one server, as `mqadmin` prints them. */
export function settingLines(server: {
  readonly address: string
  readonly settings: ReadonlyMap<string, string>
}): readonly string[] {
  const rows = [...server.settings].map(([name, value]) => format('%-50s=  %s', name, value))
  return [`============${server.address}============`, ...rows]
}
