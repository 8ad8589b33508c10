/** The tables of docs/settings.md, with all broker settings that allow more than one value. */
export const SETTING_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'Names and addresses': [
    'brokerName',
    'brokerClusterName',
    'bindAddress',
    'listenPort',
    'brokerIP1',
    'brokerIP2',
    'advertisedAddresses',
    'serverChannelMaxIdleTimeSeconds',
    'channelExpiredTimeout',
    'configBlackList',
    'logLevel',
    'logFormat',
  ],
  Replication: [
    'brokerRole',
    'brokerId',
    'slaveOf',
    'haMasterAddress',
    'haListenPort',
    'haListenEnable',
    'grpcServerPort',
    'grpcServerEnable',
    'haAllowedHosts',
    'inSyncReplicas',
    'enableAutoInSyncReplicas',
    'totalReplicas',
    'slaveTimeout',
    'slaveReadEnable',
    'haMaxGapNotInSync',
    'haSendHeartbeatInterval',
    'haHousekeepingInterval',
    'enableSlaveActingMaster',
    'enableRemoteEscape',
    'brokerNotActiveTimeoutMillis',
    'enableControllerMode',
    'controllerAddr',
    'controllerHeartBeatTimeoutMills',
    'minInSyncReplicas',
    'haMaxTimeSlaveNotCatchup',
  ],
  'Access control': [
    'accessControl',
    'authenticationEnabled',
    'authorizationEnabled',
    'authenticationWhitelist',
    'authorizationWhitelist',
    'initAuthenticationUser',
    'innerClientAuthenticationCredentials',
  ],
  'Name servers': [
    'namesrvAddr',
    'registerNameServerPeriod',
    'registerBrokerTimeoutMills',
    'forceRegister',
    'compressedRegister',
  ],
  'Topics and groups': [
    'autoCreateTopicEnable',
    'autoCreateSubscriptionGroup',
    'defaultTopicQueueNums',
    'brokerPermission',
    'enableMixedMessageType',
    'serverLoadBalancerEnable',
    'useServerSideResetOffset',
    'flushConsumerOffsetInterval',
  ],
  'POP consumption': [
    'defaultMessageRequestMode',
    'enableRetryTopicV2',
    'popPollingSize',
    'popDeadLetterEnable',
    'popInFlightMessagesMax',
  ],
  Sending: [
    'maxMessageSize',
    'frameMaxLength',
    'brokerFastFailureEnable',
    'waitTimeMillsInSendQueue',
    'sendThreadPoolQueueCapacity',
    'sendBytesWaitingMax',
    'rejectTransactionMessage',
    'transactionTimeOut',
    'transactionCheckInterval',
    'transactionCheckMax',
    'storeReplyMessageEnable',
    'messageDelayLevel',
    'flushDelayOffsetInterval',
    'timerWheelEnable',
    'timerMaxDelaySec',
    'timerRollWindowSlot',
    'mappedFileSizeTimerLog',
    'recallMessageEnable',
  ],
  Pulling: [
    'longPollingEnable',
    'waitingPullsPerConnectionMax',
    'shortPollingTimeMills',
    'maxTransferCountOnMessageInMemory',
    'maxTransferBytesOnMessageInMemory',
    'maxTransferCountOnMessageInDisk',
    'maxTransferBytesOnMessageInDisk',
    'enablePropertyFilter',
  ],
  Metrics: [
    'metricsExporterType',
    'metricsPromExporterPort',
    'metricsPromExporterHost',
    'metricsLabel',
  ],
  Traces: ['traceOn', 'traceTopicEnable', 'msgTraceTopicName', 'regionId'],
  'Files of the store': [
    'storePathRootDir',
    'storePathCommitLog',
    'readOnlyCommitLogStorePaths',
    'mappedFileSizeCommitLog',
    'mappedFileSizeConsumeQueue',
    'mapperFileSizeBatchConsumeQueue',
    'messageIndexEnable',
    'maxHashSlotNum',
    'maxIndexNum',
    'undeliveredMessages',
  ],
  'Disk space and retention': [
    'fileReservedTime',
    'deleteWhen',
    'diskMaxUsedSpaceRatio',
    'diskSpaceCleanForciblyRatio',
    'diskSpaceWarningLevelRatio',
    'diskFreeBytesMin',
    'cleanFileForciblyEnable',
    'cleanResourceInterval',
    'deleteCommitLogFilesInterval',
    'destroyMapedFileIntervalForcibly',
  ],
  Flushing: [
    'flushDiskType',
    'syncFlushTimeout',
    'flushIntervalCommitLog',
    'flushCommitLogLeastPages',
    'flushCommitLogThoroughInterval',
    'flushIntervalConsumeQueue',
    'flushConsumeQueueLeastPages',
    'flushConsumeQueueThoroughInterval',
  ],
  Corruption: ['onCorruption', 'blockHashBytesPerSecond', 'scrubBytesPerSecond', 'scrubIntervalMs'],
}

/**
 * Sorts settings into the groups.
 * @throws {Error} when a setting is not in exactly one group, or a group has an unknown key
 */
export function groupSettings<T>(settings: ReadonlyMap<string, T>): ReadonlyMap<string, T[]> {
  const left = new Map(settings)
  const groups = Object.entries(SETTING_GROUPS).map(([title, keys]): [string, T[]] => {
    const members = keys.map((key) => {
      const setting = left.get(key)
      if (setting === undefined) throw misplaced(`"${title}" has ${key}`)
      left.delete(key)
      return setting
    })
    return [title, members]
  })
  if (left.size > 0) throw misplaced(`no group has ${[...left.keys()].join(', ')}`)
  return new Map(groups)
}

function misplaced(what: string): Error {
  const rule = 'each setting belongs in one group of scripts/reference-pages/setting-groups.ts'
  return new Error(`${what}, but ${rule}`)
}
