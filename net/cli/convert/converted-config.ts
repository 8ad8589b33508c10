/** The `broker.conf` of a DLedger member, before and after the conversion. */
import { resolve } from 'node:path'
import type { JavaProperty } from '../../protocol/java-properties.ts'
import type { SourceFolders } from './dledger-store.ts'

/** DLedger's own settings, the folders of the old log, and what a controller now decides. */
const OBSOLETE: ReadonlySet<string> = new Set([
  'enableDLegerCommitLog',
  'dLegerGroup',
  'dLegerPeers',
  'dLegerSelfId',
  'preferredLeaderId',
  'enableBatchPush',
  'storePathDLedgerCommitLog',
  'storePathCommitLog',
  'readOnlyCommitLogStorePaths',
  'brokerId',
  'brokerRole',
])
const NAME_SERVERS_DEFAULT = '127.0.0.1:9876'

/** The folders of the log that these settings name. */
export function sourceFoldersOf(properties: readonly JavaProperty[]): SourceFolders {
  const foldersIn = (key: string): string[] | undefined => {
    const folders = valueOf(properties, key)?.split(',')
    return folders?.map((folder) => folder.trim()).filter((folder) => folder !== '')
  }
  return {
    commitLog: foldersIn('storePathCommitLog'),
    dledger: foldersIn('storePathDLedgerCommitLog'),
    readOnly: foldersIn('readOnlyCommitLogStorePaths'),
  }
}

/** The settings of the first broker in a group with an elected master. */
export function convertedSettings(
  properties: readonly JavaProperty[],
  target: string,
): ReadonlyMap<string, string> {
  const kept = properties.filter(({ key }) => !OBSOLETE.has(key))
  return new Map([
    ...kept.map(({ key, value }) => [key, value] as const),
    ['storePathRootDir', resolve(target)],
    ['enableControllerMode', 'true'],
    ['controllerAddr', valueOf(properties, 'namesrvAddr') ?? NAME_SERVERS_DEFAULT],
  ])
}

/** As in Java, the last line with a key counts. Undefined for an empty value. */
function valueOf(properties: readonly JavaProperty[], key: string): string | undefined {
  return properties.findLast((property) => property.key === key)?.value.trim() || undefined
}
