export interface NameServerPeer {
  /** `host:port`. */
  readonly nameServer: string
  /** Ends the process with SIGTERM. */
  stop(): Promise<void>
  /** Ends the process with SIGKILL. */
  kill(): Promise<void>
}

/** Name server and broker, of Apache RocketMQ or Agena. */
export interface Cluster extends NameServerPeer {
  /** `host:port`. */
  readonly broker: string
  readonly dataDirectory: string
}

export type Side = 'java' | 'agena'

export interface PeerOptions {
  /** Folder for all files of the process, logs included. */
  readonly scratch: string
  /** @default `store` in the scratch folder */
  readonly dataDirectory?: string
  /** Broker settings by their Java names. They override the shared ones. */
  readonly settings?: Readonly<Record<string, string>>
  /** @default free ports */
  readonly ports?: { readonly nameServer: number; readonly broker: number }
  /** Number of Agena brokers under one command. `broker` is the first of them. @default none */
  readonly shards?: number
  /** Address of a running name server. @default a new name server */
  readonly nameServer?: string
}

export const clusterName = 'InteropCluster'
export const brokerName = 'interop-a'

/** Broker settings of both sides, by their Java names. */
export const sharedBrokerSettings: Readonly<Record<string, string>> = {
  brokerClusterName: clusterName,
  brokerName,
  brokerIP1: '127.0.0.1',
  brokerIP2: '127.0.0.1',
  mappedFileSizeCommitLog: '1048576',
  mappedFileSizeConsumeQueue: '20000',
  maxHashSlotNum: '1000',
  maxIndexNum: '4000',
  // On a busy machine the defaults would refuse messages.
  waitTimeMillsInSendQueue: '20000',
  // RocketMQ's default is false.
  enablePropertyFilter: 'true',
}
