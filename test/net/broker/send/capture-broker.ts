/** The broker that captures are recorded with and replayed against. */
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { silentLogger } from '../../../../net/client/index.ts'
import { type Standalone, startStandalone } from '../../../../net/standalone/index.ts'
import { SMALL_STORE } from '../../../helpers/running-standalone.ts'
import { SENDER } from './captures.ts'

const ADMIN = { accessKey: 'admin', secretKey: 'admin-secret' }
const LEVEL_COUNT = 18
export const QUEUE_COUNT = 4

/** No delayed message becomes due during a run, and absolute times up to 2085 are accepted. */
const SETTINGS = [
  'brokerName=broker-a',
  `messageDelayLevel=${Array.from({ length: LEVEL_COUNT }, (_, at) => `${at + 1}h`).join(' ')}`,
  'timerMaxDelaySec=1900000000',
  'autoCreateTopicEnable=false',
]
const ACCESS_SETTINGS = [
  'accessControl=enforce',
  `initAuthenticationUser={"username":"${ADMIN.accessKey}","password":"${ADMIN.secretKey}"}`,
]

export interface CaptureBrokerOptions {
  readonly topics: readonly string[]
  /** Turns on access control, with {@link SENDER} as a user who may only send to `topics`. */
  readonly isSigned: boolean
  /** More settings, as `name=value`. @default none */
  readonly settings?: readonly string[]
}

export class CaptureBroker implements AsyncDisposable {
  readonly server: Standalone
  /** A client with all permissions. */
  readonly admin: AdminClient

  static async start(options: CaptureBrokerOptions): Promise<CaptureBroker> {
    const { isSigned, settings = [], topics } = options
    const server = await startStandalone({
      temporary: true,
      broker: { store: SMALL_STORE, waitTimeInSendQueueMs: 10_000 },
      overrides: [...SETTINGS, ...(isSigned ? ACCESS_SETTINGS : []), ...settings],
    })
    const broker = new CaptureBroker(server, isSigned)
    await broker.#createTopics(topics)
    if (isSigned) await broker.#createSender(topics)
    return broker
  }

  private constructor(server: Standalone, isSigned: boolean) {
    this.server = server
    this.admin = new AdminClient({
      nameServers: [server.nameServerAddress],
      credentials: isSigned ? ADMIN : undefined,
      logger: silentLogger,
    })
  }

  /** Port of the broker on 127.0.0.1. */
  get port(): number {
    return Number(this.server.brokerAddress.split(':')[1])
  }

  async #createTopics(topics: readonly string[]): Promise<void> {
    for (const topicName of topics) {
      await this.admin.topics.save(this.server.brokerAddress, {
        ...{ topicName, readQueueNums: QUEUE_COUNT, writeQueueNums: QUEUE_COUNT, perm: 6 },
        ...{ topicSysFlag: 0, order: false, topicFilterType: 'SINGLE_TAG' },
      })
    }
  }

  async #createSender(topics: readonly string[]): Promise<void> {
    const { brokerAddress } = this.server
    const { accessKey: username, secretKey: password } = SENDER
    const user = { username, password, userType: 'Normal', userStatus: undefined }
    await this.admin.access.createUser(brokerAddress, user)
    await this.#allowSends(topics)
  }

  /** Gives {@link SENDER} the permission Pub on these topics. */
  async #allowSends(topics: readonly string[]): Promise<void> {
    const entries = topics.map((topic) => ({
      resource: `Topic:${topic}`,
      actions: ['Pub'],
      sourceIps: undefined,
      decision: 'Allow',
    }))
    const subject = `User:${SENDER.accessKey}`
    const policies = [{ policyType: 'Custom', entries }]
    await this.admin.access.createAcl(this.server.brokerAddress, { subject, policies })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.admin.close()
    await this.server.close()
  }
}
