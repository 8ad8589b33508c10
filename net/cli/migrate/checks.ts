/** The checks of `agena migrate check`, for each direction. None of them changes anything. */
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { counted } from '../../../engine/base/printable.ts'
import { nodeFileSystem } from '../../../engine/file/node-file-system.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { describeForeignData } from '../../../engine/store/data-forms.ts'
import { findStore } from '../../../engine/store/found-store.ts'
import { manifestCopyPath } from '../../../engine/store/tier-mark.ts'
import { AccessTables } from '../../broker/access/access-tables.ts'
import { type BrokerConfig, settingsOf } from '../../broker/options/broker-config.ts'
import { exposureOf } from '../../broker/options/guards.ts'
import { AUTO, SETTINGS } from '../../broker/options/settings-table.ts'
import { isWritablePermission } from '../../broker/topics/permission.ts'
import {
  isLiteTopic,
  missingFeatureOf,
  wantsWholeBatches,
} from '../../broker/topics/topic-attributes.ts'
import { REPEATED_MAX } from '../../broker/transaction/transaction-ends.ts'
import { NO_TLS } from '../../client/instance/client-tls.ts'
import { JAVA_BEHAVIOR } from '../../settings/java-defaults.ts'
import { JAVA_KEYS } from '../../settings/java-keys.ts'
import { givenTls } from '../given-tls.ts'
import { missingLog } from '../inspect/inspect-store.ts'
import { plainAccountsOf } from './plain-accounts.ts'
import type { ServedBroker } from './served-broker.ts'
import { differingUsers, usersAt } from './users.ts'

export const LEVELS = ['blocker', 'step', 'change'] as const

export interface Finding {
  readonly level: (typeof LEVELS)[number]
  /** Stable, for scripts. */
  readonly code: string
  /** The fact, and its remedy. */
  readonly text: string
}

interface Facts {
  /** The lines of `broker.conf`, and what Agena makes of them. */
  readonly file: ReadonlyMap<string, string>
  readonly config: BrokerConfig
  /** The store. */
  readonly root: string
  /** Undefined if it does not respond, which is a blocker by itself. */
  readonly broker: ServedBroker | undefined
}

type Findings = AsyncGenerator<Finding>
/** By their subject. */
type Checks = Readonly<Record<string, (facts: Facts) => Findings>>

export const FORWARD: Checks = {
  defaults: changedDefaults,
  file: unsuitableFile,
  store: unreadableData,
  users: uncopiedUsers,
  topics: unsupportedTopics,
  'light queues': lightQueuesOfJava,
  'waiting messages': (facts) => waitingMessages(facts, change, 'Agena continues them'),
  'name servers': nameServers,
}

export const BACK_TO_5: Checks = {
  settings: settingsForJava,
  features: lostFeatures,
  users: usersFor5,
  'light queues': lightQueuesForJava,
  'waiting messages': (facts) => waitingMessages(facts, change, 'RocketMQ continues them'),
}

export const BACK_TO_4: Checks = {
  settings: settingsForJava,
  features: lostFeatures,
  users: usersFor4,
  'light queues': lightQueuesForJava,
  store: storeFor4,
  'waiting messages': waitingFor4,
}

/** In the order in which messages move, so that none passes between two checks unseen. */
export const RETIREMENT: Checks = {
  permission: acceptedSends,
  'waiting messages': (facts) => waitingMessages(facts, blocker, 'keep the broker until they end'),
  consumers: unconsumed,
}

/** Names the form of RocketMQ 5's users in {@link describeForeignData}. */
const USERS_KEY = 'authenticationMetadataProvider'
/** If one of these differs, another broker starts, or none. */
const IDENTITY_KEYS = [
  'brokerClusterName',
  'brokerName',
  'listenPort',
  'namesrvAddr',
  'enableControllerMode',
  'controllerAddr',
  'storePathCommitLog',
  'mappedFileSizeCommitLog',
  'mappedFileSizeConsumeQueue',
  'enableLmq',
]
/** A broker of RocketMQ runs with other values than its classes declare. */
const UNKNOWN_DEFAULTS = ['listenPort', 'haListenPort', 'configBlackList']
const QUOTA_KEYS = ['enableLmqQuota', 'maxLmqConsumeQueueNum']
const LOCAL_PROVIDERS = {
  [USERS_KEY]: 'authentication.provider.LocalAuthenticationMetadataProvider',
  authorizationMetadataProvider: 'authorization.provider.LocalAuthorizationMetadataProvider',
}
/** A longer name needs a form of record at which RocketMQ 4 ends its log. */
const TOPIC_LENGTH_MAX_4 = 127

export function blocker(code: string, text: string): Finding {
  return { level: 'blocker', code, text }
}

function step(code: string, text: string): Finding {
  return { level: 'step', code, text }
}

export function change(code: string, text: string): Finding {
  return { level: 'change', code, text }
}

async function* changedDefaults({ file, config, root, broker }: Facts): Findings {
  if (!file.has('storePathRootDir'))
    yield step('START_OPTION', `start Agena with --data ${resolve(root)}`)
  if (!file.has('bindAddress')) yield step('START_OPTION', 'start Agena with --host 0.0.0.0')
  const exposure = exposureOf(config)
  if (exposure !== undefined) yield blocker('ACCESS_UNSET', `Agena would not start: ${exposure}`)
  if (config.enableControllerMode && !file.has('minInSyncReplicas')) {
    const fact = 'minInSyncReplicas becomes "2" once three brokers are in sync'
    yield change('DEFAULT_DIFFERS', `${fact}: to keep RocketMQ's value, set minInSyncReplicas=1`)
  }
  for (const [key, own] of settingsOf(config)) {
    const present = broker === undefined ? javaDefaultOf(key) : broker.settings.get(key)
    const theirs = present || JAVA_BEHAVIOR.get(key) || own
    const isElected = config.enableControllerMode && ['brokerId', 'brokerRole'].includes(key)
    if (QUOTA_KEYS.includes(key) && !config.enableLmq) continue
    if (file.has(key) || theirs === own || isElected || key === 'storePathRootDir') continue
    const level = IDENTITY_KEYS.includes(key) ? blocker : change
    const remedy = `to keep RocketMQ's value, set ${key}=${theirs}`
    yield level('DEFAULT_DIFFERS', `${key} becomes "${own}": ${remedy}`)
  }
}

function javaDefaultOf(key: string): string | undefined {
  return UNKNOWN_DEFAULTS.includes(key) ? undefined : JAVA_KEYS.get(key)
}

/** The file may have been edited since RocketMQ read it, or be that of another broker. */
async function* unsuitableFile({ file, config, broker }: Facts): Findings {
  for (const key of ['brokerClusterName', 'brokerName']) {
    const [own, theirs] = [file, broker?.settings].map((settings) => settings?.get(key)?.trim())
    if (!own || !theirs || own === theirs) continue
    yield blocker('SETTING_DIFFERS', `the broker has ${key}=${theirs}: give its own file`)
  }
  const isEnforced = config.accessControl === 'enforce'
  const hasAcls = isEnforced && config.authorizationEnabled
  const guards = {
    aclEnable: hasAcls,
    authenticationEnabled: isEnforced,
    authorizationEnabled: hasAcls,
  }
  for (const [key, isKept] of Object.entries(guards)) {
    if (isKept || broker?.settings.get(key) !== 'true' || isTrue(file.get(key))) continue
    yield blocker(
      'ACCESS_OPEN',
      `Agena would not control access as the broker does: set ${key}=true`,
    )
  }
  // RocketMQ has its certificate from system properties, and does not show them.
  if (givenTls() !== NO_TLS && config.tls.serverCertPath === undefined) {
    yield blocker(
      'TLS',
      'Agena would not accept TLS: copy tls.server.certPath and all other tls.* into the file',
    )
  }
}

/** Java reads "true " as false. */
function isTrue(value: string | undefined): boolean {
  return value?.toLowerCase() === 'true'
}

async function* unreadableData({ config, root }: Facts): Findings {
  const files = nodeFileSystem()
  const foreign = describeForeignData(files, root, { takesLightQueues: config.enableLmq })
  const problems = foreign.filter((text) => !text.includes(USERS_KEY))
  if (problems.length < foreign.length) yield moveUsersAway(root)
  if (problems.length === 0)
    problems.push(...missingLog(files, findStore(files, root, config.store)))
  for (const text of problems) yield blocker('DATA_UNSUPPORTED', text)
}

function moveUsersAway(root: string): Finding {
  return step(
    'USERS_IN_ROCKSDB',
    `after the stop, move config/users and config/acls out of ${root}`,
  )
}

async function* uncopiedUsers({ file, config, root, broker }: Facts): Findings {
  if (config.accessControl === 'off' || broker === undefined) return
  if (config.brokerRole === 'SLAVE' && !file.get('innerClientAuthenticationCredentials')) {
    const remedy = 'set innerClientAuthenticationCredentials to an administrator of its master'
    yield blocker('SETTING_MISSING', `a slave of Agena signs its requests: ${remedy}`)
  }
  const folder = join(broker.settings.get('rocketmqHome') ?? '', 'conf')
  const isInFiles = !broker.settings.get(USERS_KEY)
  const { users, losses } = await usersAt(isInFiles ? folder : broker)
  for (const loss of losses) yield change('PERMISSION_DIFFERS', loss)
  const names = differingUsers(new AccessTables(storeLayout(root).work), users)
  if (names.length === 0) return
  const command = `agena migrate users ${root} --from ${isInFiles ? folder : broker.address}`
  yield blocker(
    'USERS_DIFFER',
    `the store lacks the present state of ${names.join(', ')}: run "${command}"`,
  )
}

async function* unsupportedTopics({ config, broker }: Facts): Findings {
  for (const [name, topic] of (await broker?.admin.topics.configs(broker.address)) ?? []) {
    const why = missingFeatureOf(topic, config)
    if (why === undefined) continue
    const remedy = isLiteTopic(topic) ? 'set it' : 'keep it on a broker of RocketMQ'
    yield blocker('TOPIC_UNSUPPORTED', `topic ${name}: ${why}: ${remedy}`)
  }
}

async function* lightQueuesOfJava({ config }: Facts): Findings {
  if (!config.enableLmq) return
  const popped = 'let consumers that pop light queues finish their messages and retries'
  yield step('LIGHT_QUEUES', `before the stop, ${popped}; those of lite topics need not`)
  const expired = 'expired lite topics return unconsumed while the log has their messages'
  yield change('LIGHT_QUEUES', `the first start reads the whole log, and ${expired}`)
}

async function* lightQueuesForJava({ file, config, root, broker }: Facts): Findings {
  if (!config.enableLmq && !isTrue(broker?.settings.get('enableLmq'))) return
  if (!isTrue(file.get('enableMultiDispatch'))) {
    yield blocker('SETTING_MISSING', 'RocketMQ needs enableMultiDispatch=true in the file')
  }
  const risk = 'or RocketMQ lacks all light queues, and the offsets of all groups'
  const command = `agena migrate light-queues ${root}`
  yield step('LIGHT_QUEUES', `after a graceful stop, run "${command}", ${risk}`)
}

async function* waitingMessages(
  { broker }: Facts,
  level: typeof blocker,
  remedy: string,
): Findings {
  if (broker === undefined) return
  const counts = {
    'transactions that may be open': await broker.transactionCount(),
    'scheduled messages': await broker.scheduledCount(),
    'delayed messages and retries': await broker.delayedCount(),
  }
  for (const [what, count] of Object.entries(counts)) {
    if (count > 0) yield level('MESSAGES_WAITING', `${what}: ${count}; ${remedy}`)
  }
}

async function* nameServers({ config, broker }: Facts): Findings {
  if (config.enableControllerMode) {
    yield step('CONTROLLER', 'replace all brokers of the group before its controllers')
  }
  if (broker === undefined || config.namesrvAddresses.length === 0) return
  for (const address of await broker.admin.nameServers.list()) {
    const settings = await broker.admin.nameServers.config(address)
    if (!settings.has('rocketmqHome')) continue
    if (settings.get('enableControllerInNamesrv') === 'true') {
      yield step('CONTROLLER', `keep the name server ${address} until no group uses its controller`)
    }
    if (settings.get('orderMessageEnable') === 'true') {
      const both = `orderMessageEnable=true and kvConfigPath=${settings.get('kvConfigPath')}`
      yield step('ORDERED_TOPICS', `give the name server that replaces ${address} ${both}`)
    }
  }
}

/** RocketMQ reads only the file, and knows neither Agena's flags nor its variables. */
async function* settingsForJava({ file, config, root, broker }: Facts): Findings {
  const missing = (line: string) => blocker('SETTING_MISSING', `RocketMQ needs ${line} in the file`)
  if (resolve(file.get('storePathRootDir') ?? join(homedir(), 'store')) !== resolve(root)) {
    yield missing(`storePathRootDir=${resolve(root)}`)
  }
  if (file.get('brokerIP1') === AUTO) yield missing('an address as brokerIP1')
  const inFile = settingsOf(config)
  for (const key of IDENTITY_KEYS) {
    const present = broker?.settings.get(key)
    if (present && present !== inFile.get(key)) yield missing(`${key}=${present}`)
  }
  const flush = broker?.settings.get('flushDiskType') || inFile.get('flushDiskType')
  if (file.has('flushDiskType')) {
    if (flush !== inFile.get('flushDiskType')) yield missing(`flushDiskType=${flush}`)
  } else if (flush === 'SYNC_FLUSH') {
    const remedy = `to keep acknowledged messages through a power loss, set flushDiskType=${flush}`
    yield step('DEFAULT_DIFFERS', `RocketMQ flushes asynchronously: ${remedy}`)
  }
  const role = broker?.settings.get('brokerRole')
  if (role && !config.enableControllerMode) {
    if (role !== (file.get('brokerRole') ?? 'ASYNC_MASTER')) yield missing(`brokerRole=${role}`)
    if (role === 'SLAVE' && !file.has('brokerId')) yield missing('a brokerId')
  }
  const ignored = [...file.keys()].filter((key) => SETTINGS.byKey.has(key) && !JAVA_KEYS.has(key))
  if (ignored.length > 0) yield change('SETTING_IGNORED', `RocketMQ ignores ${ignored.join(', ')}`)
}

async function* lostFeatures({ file, root, broker }: Facts): Findings {
  const isInFile = [...file.keys()].some((key) => key.startsWith('tls.'))
  if (isInFile || broker?.settings.get('tls.server.certPath')) {
    yield step('TLS', 'RocketMQ reads tls.* only from system properties: pass them with -D')
  }
  if (pathExists(manifestCopyPath(storeLayout(root)))) {
    const remedy = 'let consumers finish the history, or get it with "agena store tier fetch"'
    yield change('FEATURE_LOST', `RocketMQ reads only the local log, and not the tier: ${remedy}`)
  }
  if (broker !== undefined && (await broker.admin.rateLimits.list(broker.address)).length > 0) {
    yield change('FEATURE_LOST', 'RocketMQ has no rate limits')
  }
}

function isGuarded({ config, broker }: Facts): boolean {
  return (broker?.settings.get('accessControl') ?? config.accessControl) !== 'off'
}

function* missingGuards({ file }: Facts, ...keys: string[]): Generator<Finding> {
  for (const key of keys) {
    if (isTrue(file.get(key))) continue
    yield blocker('ACCESS_OPEN', `RocketMQ would not control access: set ${key}=true`)
  }
}

async function* usersFor5(facts: Facts): Findings {
  if (!isGuarded(facts)) return
  const { file, config, root, broker } = facts
  const hasAcls =
    config.authorizationEnabled || broker?.settings.get('authorizationEnabled') === 'true'
  yield* missingGuards(facts, 'authenticationEnabled', ...(hasAcls ? ['authorizationEnabled'] : []))
  for (const [key, name] of Object.entries(LOCAL_PROVIDERS)) {
    if (file.get(key) || (key !== USERS_KEY && !hasAcls)) continue
    yield blocker('SETTING_MISSING', `RocketMQ needs ${key}=org.apache.rocketmq.auth.${name}`)
  }
  if (!file.get('initAuthenticationUser')) {
    yield blocker('SETTING_MISSING', 'RocketMQ needs initAuthenticationUser to accept the users')
  }
  // They have the users of before the migration, with those that were revoked since.
  if (pathExists(join(root, 'config/users'))) yield moveUsersAway(root)
  const command = `agena migrate users ${root} --to ${broker?.address ?? 'ADDRESS'}`
  yield step('USERS_DIFFER', `when RocketMQ has started, run "${command}"`)
}

async function* usersFor4(facts: Facts): Findings {
  if (!isGuarded(facts)) return
  yield* missingGuards(facts, 'aclEnable')
  const tables = new AccessTables(storeLayout(facts.root).work)
  const { losses, lockouts } = plainAccountsOf(tables, { Topic: [], Group: [] })
  for (const loss of losses) {
    yield lockouts.includes(loss)
      ? blocker('PERMISSION_DIFFERS', `${loss}: replace or disable this user`)
      : change('PERMISSION_DIFFERS', loss)
  }
  const command = `agena migrate users ${facts.root} --to $ROCKETMQ_HOME/conf`
  yield step('USERS_DIFFER', `before RocketMQ starts, run "${command}"`)
}

async function* storeFor4({ config, root, broker }: Facts): Findings {
  if (config.enableControllerMode) {
    yield blocker('CONTROLLER', 'RocketMQ 4 has no controller mode: give the group fixed roles')
  }
  for (const folder of findStore(nodeFileSystem(), root, config.store).logFolders) {
    const path = join(folder, 'agena')
    if (pathExists(path)) yield step('LOG_SUBFOLDER', `after the stop, move ${path} out of the log`)
  }
  for (const [name, topic] of (await broker?.admin.topics.configs(broker.address)) ?? []) {
    const remedy = 'go back to RocketMQ 5, or retire this broker'
    if (isLiteTopic(topic)) {
      yield blocker('TOPIC_UNSUPPORTED', `RocketMQ 4 lacks the lite topics of ${name}: ${remedy}`)
    }
    if (!wantsWholeBatches(topic) && name.length <= TOPIC_LENGTH_MAX_4) continue
    yield blocker('TOPIC_UNSUPPORTED', `RocketMQ 4 cannot read the records of ${name}: ${remedy}`)
  }
}

async function* waitingFor4({ broker }: Facts): Findings {
  if (broker === undefined) return
  const scheduledCount = await broker.scheduledCount()
  if (scheduledCount > 0) {
    const remedy = 'RocketMQ 4 never delivers them, so wait for them ("agena timer list")'
    yield blocker('MESSAGES_WAITING', `scheduled messages: ${scheduledCount}; ${remedy}`)
  }
  const transactionCount = await broker.transactionCount()
  const risk = 'or RocketMQ 4 delivers committed transactions again'
  if (transactionCount > REPEATED_MAX) {
    yield blocker('MESSAGES_WAITING', `end the oldest of "agena transaction list", ${risk}`)
  } else if (transactionCount > 0) yield step('MESSAGES_WAITING', `stop Agena gracefully, ${risk}`)
}

async function* acceptedSends({ broker }: Facts): Findings {
  if (!isWritablePermission(Number(broker?.settings.get('brokerPermission') ?? 0))) return
  yield blocker('STILL_WRITABLE', 'the broker accepts sends: set brokerPermission=4')
}

async function* unconsumed({ broker }: Facts): Findings {
  for (const [key, count] of (await broker?.lags()) ?? []) {
    const [topic, group] = key.split('@')
    yield group === undefined
      ? change(
          'MESSAGES_UNCONSUMED',
          `no group has an offset in ${topic}, which has ${counted(count, 'message')}`,
        )
      : blocker('MESSAGES_UNCONSUMED', `${group} has a lag of ${count} in ${topic}: let it finish`)
  }
}
