/**
 * Goal: settings are accepted by our names and by Java's. Errors name the place of a bad setting,
 * and warnings name settings without effect.
 * Method: options, properties text and overrides.
 */
import { writeFileSync } from 'node:fs'
import { homedir, hostname } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseStoreOptions } from '../../../../engine/store/store-options.ts'
import type { BrokerConfigSources } from '../../../../net/broker/options/broker-config.ts'
import { parseBrokerConfig, settingsOf } from '../../../../net/broker/options/broker-config.ts'
import { BROKER_ROWS } from '../../../../net/broker/options/broker-rows.ts'
import { reachableAddress } from '../../../../net/broker/options/local-address.ts'
import { SETTINGS } from '../../../../net/broker/options/settings-table.ts'
import { parseJavaProperties } from '../../../../net/protocol/java-properties.ts'
import { NO_CREDENTIALS } from '../../../../net/protocol/request-signature.ts'
import { defaultsOf } from '../../../../net/settings/rows.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'

function parseText(text: string, more: BrokerConfigSources = {}) {
  return parseBrokerConfig({
    file: { path: 'broker.conf', properties: parseJavaProperties(text) },
    ...more,
  })
}

test('nothing said gives what Java has, on loopback', () => {
  const { config, warnings } = parseBrokerConfig()
  expect(warnings).toEqual([])
  expect(config).toEqual({
    ...defaultsOf(BROKER_ROWS),
    store: {},
    tls: {},
    brokerName: hostname(),
    brokerId: 0,
    brokerRole: 'ASYNC_MASTER',
    inSyncReplicas: 1,
    totalReplicas: 1,
    brokerIP1: '127.0.0.1',
    brokerIP2: '127.0.0.1',
    haListenPort: 10_912,
    storeDirectory: join(homedir(), 'store'),
    isBrokerIP1Auto: false,
    origins: { given: {}, offLines: [], changed: {}, revision: 0 },
    ownNameServerSecret: '',
    minInSyncReplicas: 1,
    metricsPromExporterHost: '127.0.0.1',
    accessControl: 'off',
    authorizationEnabled: false,
    initAuthenticationUser: NO_CREDENTIALS,
    innerClientCredentials: NO_CREDENTIALS,
  })
  expect([config, config.store, config.namesrvAddresses].every(Object.isFrozen)).toBe(true)
})

test('metrics go to Prometheus, and other ways only give a warning', () => {
  const served = parseText('metricsExporterType=PROM\nmetricsLabel=zone:a,rack:b\n')
  expect(served.warnings).toEqual([])
  expect(served.config).toMatchObject({
    metricsExporterType: 'PROM',
    metricsLabel: 'zone:a,rack:b',
  })
  const pushed = parseText('metricsExporterType=OTLP_GRPC')
  expect(pushed.warnings).toEqual([expect.stringContaining('OTLP_GRPC has no effect: set PROM')])
  expect(() => parseText('metricsLabel=zone')).toThrow('names and values such as zone:a,rack:b')
})

test("a file of Java's broker is read by its own names and units", () => {
  const { config, warnings } = parseText(`
    brokerClusterName = DefaultCluster
    brokerName = broker-b
    brokerId = 0
    brokerRole = ASYNC_MASTER
    flushDiskType = SYNC_FLUSH
    namesrvAddr = 192.0.2.1:9876; [2001:db8::1]:9876;
    brokerIP1 = [2001:db8::7]
    bindAddress = 0.0.0.0
    listenPort = 20911
    storePathRootDir = /data/my store
    storePathCommitLog = /fast-b/commitlog, /fast-a/commitlog
    readOnlyCommitLogStorePaths = /data/old
    mappedFileSizeCommitLog = 1048576
    messageDelayLevel = 1s 2m 3h
    messageIndexEnable = FALSE
    serverChannelMaxIdleTimeSeconds = 60
    autoCreateTopicEnable=false
  `)
  expect(warnings).toEqual([])
  expect(config).toMatchObject({
    brokerName: 'broker-b',
    store: {
      flush: 'sync',
      logDirectories: ['/fast-b/commitlog', '/fast-a/commitlog'],
      readOnlyLogDirectories: ['/data/old'],
      segmentBytes: 1_048_576,
      delayLevels: '1s 2m 3h',
      index: false,
    },
    namesrvAddresses: ['192.0.2.1:9876', '[2001:db8::1]:9876'],
    brokerIP1: '2001:db8::7',
    brokerIP2: reachableAddress('0.0.0.0'),
    listenHost: '0.0.0.0',
    listenPort: 20_911,
    haListenPort: 20_912,
    storeDirectory: '/data/my store',
    idleMs: 60_000,
    autoCreateTopicEnable: false,
  })
})

test('what is deleted, and when, is set by the names of RocketMQ', () => {
  const { config, warnings } = parseText(
    [
      'fileReservedTime=48',
      'deleteWhen=02;14',
      'diskMaxUsedSpaceRatio=70',
      'diskSpaceCleanForciblyRatio=80',
      'diskSpaceWarningLevelRatio=85',
      'cleanFileForciblyEnable=false',
      'cleanResourceInterval=5000',
      'deleteCommitLogFilesInterval=50',
      'destroyMapedFileIntervalForcibly=60000',
      'diskFreeBytesMin=1000000',
    ].join('\n'),
  )
  expect(warnings).toEqual([])
  expect(config.store).toEqual({
    fileReservedMs: 48 * 3_600_000,
    deleteWhen: '02;14',
    diskMaxUsedPercent: 70,
    diskCleanForciblyPercent: 80,
    diskWarningLevelPercent: 85,
    cleanFileForcibly: false,
    cleanResourceIntervalMs: 5000,
    deleteSegmentIntervalMs: 50,
    releaseSegmentMs: 60_000,
    diskFreeBytesMin: 1_000_000,
  })
  expect(() => parseText('deleteWhen=24')).toThrow('must be hours of the day such as 04 or 04;16')
})

test('forms of data that are the only ones here may be asked for', () => {
  const asked = ['storeType=Default', 'enableDLegerCommitLog=FALSE', 'messageStorePlugIn=']
  expect(parseText(asked.join('\n')).warnings).toEqual([])
  expect(parseBrokerConfig({ overrides: asked }).warnings).toEqual([])
})

test('a folder that no RocketMQ ever read is said to be elsewhere', () => {
  expect(parseText('storePathIndex=/data/index').warnings).toEqual([
    'broker.conf line 1: storePathIndex has no effect: it has no meaning for Agena: ' +
      'as in RocketMQ, index files are always in storePathRootDir',
  ])
})

test('what has no effect is said with its line, whether Java knows it or not', () => {
  const { warnings } = parseText('deleteFileBatchMax=48\n\nregionID=cn\nregionId=cn')
  expect(warnings).toEqual([
    'broker.conf line 1: deleteFileBatchMax has no effect: ' +
      'RocketMQ has this setting, Agena does not support it yet',
    'broker.conf line 3: regionID has no effect: there is no such setting: did you mean regionId?',
  ])
})

test.each([
  ['flushDiskType=FAST', 'ASYNC_FLUSH or SYNC_FLUSH'],
  ['mappedFileSizeCommitLog=1024 * 1024', 'a whole number from 4096 to 68719476736'],
  ['maxMessageSize=0', 'a whole number from 1 to 536870912'],
  ['messageDelayLevel=1s soon', 'delays such as 1s 5m 1h'],
  ['autoCreateTopicEnable=yes', 'true or false'],
  ['listenPort=65536', 'a port from 0 to 65535'],
  ['namesrvAddr=192.0.2.1', 'host:port, several of them separated by ;'],
  ['namesrvAddr=192.0.2.1:9876,192.0.2.2:9876', 'host:port, several of them separated by ;'],
  ['brokerName=', 'a name without blanks'],
  ['brokerIP1=two hosts', "a host's name or address"],
  ['storePathRootDir=', 'some text'],
  ['serverChannelMaxIdleTimeSeconds=0', 'a time in seconds from 1 to 2147483'],
  ['shortPollingTimeMills=-1', 'a time in milliseconds from 1 to 2147483647'],
  ['brokerRole=MASTER', 'ASYNC_MASTER or SYNC_MASTER or SLAVE'],
  ['slaveOf=master', 'host:port, or empty'],
  ['enablePropertyFilter=maybe', 'true or false'],
  [
    'storeType=defaultRocksDB',
    'default: Agena keeps nothing in RocksDB; ' +
      '"mqadmin rocksDBConfigToJson" exports topics, groups and offsets',
  ],
  ['configManagerVersion=v2', 'v1: Agena keeps nothing in RocksDB'],
  [
    'enableDLegerCommitLog=true',
    'false: convert a DLedger store with "agena store convert", and use ' +
      'enableControllerMode=true instead',
  ],
  ['timerRocksDBEnable=true', 'false: Agena keeps nothing in RocksDB'],
  ['transRocksDBEnable=true', 'false: Agena keeps nothing in RocksDB'],
  ['indexRocksDBEnable=true', 'false: Agena keeps nothing in RocksDB'],
  [
    'messageStorePlugIn=org.apache.rocketmq.tieredstore.TieredMessageStore',
    'empty: Agena has no plug-ins; its own tiered storage has the setting tier',
  ],
])('%s is refused, saying where it stands and what it may be', (line, expected) => {
  const [key = '', value = ''] = line.split(/=(.*)/s)
  const problem = `${key} is "${value}", but must be ${expected}`
  const invalid = (message: string) =>
    expect.objectContaining({ code: 'BROKER_OPTION_INVALID', message })
  expect(() => parseText(`\n${line}`)).toThrow(invalid(`broker.conf line 2: ${problem}`))
  expect(() => parseBrokerConfig({ overrides: [line] })).toThrow(invalid(`--set: ${problem}`))
})

test.each(['timerPrecisionMs=100', 'duplicationEnable=true', 'forceVerifyPropCRC=true'])(
  '%s loses no data, and gets a warning about the way back',
  (line) => {
    expect(parseText(line).warnings).toEqual([expect.stringMatching(/no effect: .* RocketMQ/)])
  },
)

const ELECTED = 'enableControllerMode=true\ncontrollerAddr=192.0.2.1:9878\n'

test('ids that RocketMQ replaces are accepted', () => {
  const elected = parseText(`${ELECTED}brokerRole = SLAVE\nbrokerId = -1`)
  expect(elected).toMatchObject({ config: { brokerRole: 'SLAVE', brokerId: 1 }, warnings: [] })
  expect(parseText('brokerRole=ASYNC_MASTER\nbrokerId=1')).toMatchObject({
    config: { brokerId: 0 },
    warnings: ['brokerId=1 has no effect: a master always has the id 0'],
  })
  expect(() => parseText('brokerRole=SLAVE\nbrokerId=-1')).toThrow('needs a brokerId of 1 or more')
})

test.each([
  ['storePathEpochFile', 'epochFileCheckpoint'],
  ['storePathBrokerIdentity', 'brokerIdentity'],
])('an elected broker rejects %s while its only file is outside of the store', (key, name) => {
  using folder = temporaryFolder('elected')
  const [outside, inside] = [join(folder.path, 'elsewhere'), join(folder.path, name)]
  const parse = () => parseText(`${ELECTED}storePathRootDir=${folder.path}\n${key}=${outside}`)
  expect(parse).not.toThrow()
  writeFileSync(outside, '')
  expect(parse).toThrow(`line 4: ${key} is not supported: move the file to ${inside}`)
  writeFileSync(inside, '')
  expect(parse).not.toThrow()
})

test('a role and an id that do not match are refused', () => {
  const roleOf = (text: string) => {
    const { brokerRole, brokerId, inSyncReplicas } = parseText(text).config
    return [brokerRole, brokerId, inSyncReplicas]
  }
  expect(roleOf('slaveOf=192.0.2.1:10911')).toEqual(['SLAVE', 1, 1])
  expect(roleOf('brokerRole=SLAVE\nbrokerId=2')).toEqual(['SLAVE', 2, 1])
  expect(roleOf('brokerRole=SYNC_MASTER')).toEqual(['SYNC_MASTER', 0, 2])
  expect(() => roleOf('brokerRole=SLAVE\nbrokerId=0')).toThrow('needs a brokerId of 1 or more')
  expect(() => roleOf('brokerId=1')).toThrow('has the brokerId 0, not 1')
  const both = 'brokerRole=SYNC_MASTER\nslaveOf=192.0.2.1:10911'
  expect(() => roleOf(both)).toThrow('has no master')
})

test.each([['migrateAuthFromV1Enabled=TRUE', 'the access control of RocketMQ 4.x']])(
  '%s never starts an open broker',
  (line, what) => {
    const why = `${line} asks for ${what}`
    const invalid = (where: string) =>
      expect.objectContaining({
        code: 'BROKER_OPTION_INVALID',
        message: expect.stringContaining(`${where}: ${why}`),
      })
    expect(() => parseText(`\n${line}`)).toThrow(invalid('broker.conf line 2'))
    expect(() => parseBrokerConfig({ overrides: [line] })).toThrow(invalid('--set'))
  },
)

test.each([
  'tls.server.mode=enforcing',
  'tls.server.need.client.auth=require',
  'tls.server.certPath=/etc/server.pem',
])('%s alone never starts an open broker', (line) => {
  const invalid = expect.objectContaining({ code: 'BROKER_OPTION_INVALID' })
  expect(() => parseText(line)).toThrow(invalid)
  expect(() => parseBrokerConfig({ overrides: [line] })).toThrow(invalid)
})

test('the settings of TLS are read from the file', () => {
  const text = 'tls.server.certPath=/a.pem\ntls.server.keyPath=/a.key\nuseTLS=true'
  const { config, warnings } = parseText(`${text}\ntls.protocols=TLSv1.3`)
  expect(config.tls).toEqual({
    serverCertPath: '/a.pem',
    serverKeyPath: '/a.key',
    clientEnable: true,
    protocols: ['TLSv1.3'],
  })
  expect(warnings).toEqual([])
})

test.each([
  ['accessControl=report', 'report'],
  ['aclEnable=true', 'enforce'],
  ['aclEnable=true\naccessControl=enforce', 'enforce'],
  ['authenticationEnabled=true', 'enforce'],
  ['authorizationEnabled=TRUE', 'enforce'],
  ['authorizationEnabled=true\naccessControl=report', 'report'],
])('%j turns access control on', (lines, expected) => {
  expect(parseText(lines).config.accessControl).toBe(expected)
})

test.each(['aclEnable', 'authenticationEnabled'])('%s contradicts accessControl=off', (key) => {
  expect(() => parseText(`${key}=true\naccessControl=off`)).toThrow(
    expect.objectContaining({ code: 'BROKER_OPTION_INVALID' }),
  )
})

test('an account has a name and a password, which no message shows', () => {
  const { initAuthenticationUser } = parseText(
    'initAuthenticationUser={"username":"root","password":"hidden"}',
  ).config
  expect(initAuthenticationUser).toEqual({ accessKey: 'root', secretKey: 'hidden' })
  for (const value of ['root:hidden', '{"username":"root","secret":"hidden"}', '{"hidden']) {
    let message = ''
    try {
      parseText(`initAuthenticationUser=${value}`)
    } catch (error) {
      message = String(error)
    }
    expect(message).toContain('initAuthenticationUser is not readable, but must be {"username"')
    expect(message).not.toContain('hidden')
  }
})

test('protection that is not asked for is no matter', () => {
  expect(() => parseText('aclEnable=false\nauthenticationEnabled = FALSE')).not.toThrow()
  expect(parseText('aclEnable=').config.accessControl).toBe('off')
})

test('clients are never sent to an address where nobody listens', () => {
  const mismatch =
    'clients are sent to 192.0.2.7 (brokerIP1), but the broker listens on 127.0.0.1 only'
  expect(() => parseText('brokerIP1=192.0.2.7')).toThrow(
    expect.objectContaining({
      code: 'BROKER_OPTION_INVALID',
      message: expect.stringContaining(mismatch),
    }),
  )
  // A proxy may stand between two addresses that were both chosen.
  const chosen = parseText('brokerIP1=192.0.2.7\nbindAddress=127.0.0.1')
  expect(chosen.warnings).toEqual([expect.stringContaining(mismatch)])
})

test.each([
  ['brokerIP1=localhost', '127.0.0.1'],
  ['brokerIP1=192.0.2.7\nbindAddress=0.0.0.0', '0.0.0.0'],
  ['brokerIP1=broker.example\nbindAddress=::', '::'],
  ['brokerIP1=192.0.2.7\nbindAddress=192.0.2.8', '192.0.2.8'],
])('%s may send clients there', (text, listenHost) => {
  expect(parseText(text)).toMatchObject({ warnings: [], config: { listenHost } })
})

test.each([
  ['nobody=1', 'there is no such setting'],
  ['deleteFileBatchMax=48', 'Agena does not support it yet'],
  ['listenPort', 'write key=value'],
  ['=1', 'write key=value'],
])('--set %s is refused', (override, why) => {
  expect(() => parseBrokerConfig({ overrides: [override] })).toThrow(
    expect.objectContaining({
      code: 'BROKER_OPTION_INVALID',
      message: expect.stringMatching(`^--set ${override.replace(/(?<=.)=.*/, '')}: .*${why}$`),
    }),
  )
})

test.each([
  [{ listenPort: -1 }, 'option listenPort is -1, but must be a port'],
  [{ brokerPermission: 16 }, 'a whole number from 0 to 15'],
  [{ namesrvAddresses: 'a:1' }, 'option namesrvAddresses'],
  [{ store: { flushIntervalMs: 0 } }, 'option store: flushIntervalMs is 0'],
  [{ nobody: 1 }, 'there is no option nobody'],
  [{ flushIntervalMs: 1 }, 'there is no option flushIntervalMs'],
])('options %j are refused', (defaults, message) => {
  expect(() => parseBrokerConfig({ defaults: defaults as object })).toThrow(
    expect.objectContaining({
      code: 'BROKER_OPTION_INVALID',
      message: expect.stringContaining(message),
    }),
  )
})

test('options give way to the file, the file to overrides', () => {
  const { config } = parseText('listenPort=2\nregionId=file\nflushIntervalCommitLog=7', {
    defaults: {
      listenPort: 1,
      regionId: 'options',
      clusterName: 'options',
      traceOn: undefined,
      store: { flushIntervalMs: 5, flushPageCountMin: 6 },
    },
    overrides: ['listenPort=3', 'messageDelayLevel=1s 2s', 'regionId=a=b'],
  })
  expect(config).toMatchObject({
    listenPort: 3,
    haListenPort: 4,
    regionId: 'a=b',
    clusterName: 'options',
    traceOn: true,
    store: { flushIntervalMs: 7, flushPageCountMin: 6, delayLevels: '1s 2s' },
  })
})

test('brokerIP1=auto is an address for message ids and stays auto in the settings', () => {
  const { config } = parseText('brokerIP1=auto')
  expect(config).toMatchObject({ brokerIP1: '127.0.0.1', isBrokerIP1Auto: true })
  expect(settingsOf(config).get('brokerIP1')).toBe('auto')
})

test('a free port has no port for replicas before it is known', () => {
  expect(parseText('listenPort=0').config).toMatchObject({ listenPort: 0, haListenPort: 0 })
  expect(parseText('listenPort=0\nhaListenPort=7').config.haListenPort).toBe(7)
})

test('the settings in force read back as they were', () => {
  const { config } = parseText('namesrvAddr=192.0.2.1:1;192.0.2.2:2\nflushDiskType=SYNC_FLUSH')
  const settings = settingsOf(config)
  const hidden = ['objectStoreAccessKey', 'objectStoreSecretKey']
  expect([...settings.keys(), ...hidden].sort()).toEqual([...SETTINGS.byKey.keys()].sort())
  const overrides = [...settings].map(([key, value]) => `${key}=${value}`)
  const again = parseBrokerConfig({ overrides }).config
  expect({ ...again, store: parseStoreOptions(again.store) }).toEqual({
    ...config,
    origins: again.origins,
    store: {
      ...parseStoreOptions(config.store),
      isSegmentBytesGiven: true,
      givenTierTimes: ['tierReservedMs', 'tierGraceMs'],
    },
  })
})

test.each([
  ['storePathRootDir="/data/store"', 'a value has no quotes around it'],
  ["brokerName='broker-a'", 'a value has no quotes around it'],
  ['tier=~/archive', 'write the whole path'],
  ['storePathRootDir=~/store', 'write the whole path'],
  ['readOnlyCommitLogStorePaths=$HOME/old, /old', 'write the whole path'],
  ['storePathCommitLog=/fast-a/log;/fast-b/log', 'several separated by commas'],
  ['storePathRootDir=/data/store # on the fast disk', 'a comment needs a line of its own'],
])('%s is refused, with what to do', (text, why) => {
  expect(() => parseText(text)).toThrow(why)
})
