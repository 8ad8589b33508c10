import type { Broker } from '../../net/broker/broker.ts'
import { HaStatus } from '../../net/protocol/ha-status.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import type { Settings } from '../../scripts/replicas/replica-group.ts'
import { LocalGroup } from './replicas/local-group.ts'
import { until } from './until.ts'

/** A busy machine causes no timeout. */
const PATIENT = ['waitTimeMillsInSendQueue=10000', 'slaveTimeout=15000']

/** A group with fixed roles. Its members are `master` and `slave`. */
export class BrokerPair extends LocalGroup {
  /** The brokers that started last in this process. */
  master!: Broker
  slave!: Broker

  /** @param nameServer `host:port`. @default none */
  constructor(nameServer?: string, settings: Settings = []) {
    const names = { brokerName: 'pair', clusterName: 'DefaultCluster' }
    super({ control: { nameServer }, ...names, settings: [...PATIENT, ...settings] })
  }

  get masterAddress(): string {
    return this.member('master').address
  }

  async startMaster(settings: Settings = []): Promise<Broker> {
    this.master = await this.startBroker('master', settings)
    return this.master
  }

  async startSlave(settings: Settings = []): Promise<Broker> {
    this.slave = await this.startBroker('slave', [`slaveOf=${this.masterAddress}`, ...settings])
    return this.slave
  }

  /** Starts a master on the data of the slave. */
  async promoteSlave(settings: Settings = []): Promise<void> {
    await this.stop('slave')
    this.master = await this.startBroker('slave', settings)
  }

  /** Waits until the slave has all of the master's log. */
  caughtUp(): Promise<void> {
    return until(() => {
      const { store } = this.slave
      const { log } = this.master.store
      return store.status === 'open' && store.log.writtenOffset === log.appendedOffset
    })
  }

  /** Waits until the master sends its log to a slave that is near its end. */
  inSync(): Promise<void> {
    return until(async () => {
      const { body } = await this.ask('master', RequestCode.GET_BROKER_HA_STATUS, {})
      return decodeBody(HaStatus, body).inSyncSlaveNums > 0
    })
  }
}
