/** Access control and TLS for a broker of Agena, and what clients need to use it. */
import { readFileSync } from 'node:fs'
import { AdminClient } from '../../net/client/admin/index.ts'
import type { ClientOptions } from '../../net/client/index.ts'
import { Issuer } from '../helpers/certificates.ts'
import type { Cluster } from './cluster.ts'
import { PATIENT_CLIENTS } from './java-toolbox.ts'

const SERVER_NAME = 'broker'
const ADMIN_TIMEOUT_MS = 60_000

const AUTHENTICATION = 'org.apache.rocketmq.auth.authentication.provider'
const AUTHORIZATION = 'org.apache.rocketmq.auth.authorization.provider'
/** With access control, RocketMQ's broker refuses every request without these settings. */
export const JAVA_PROVIDERS = {
  authenticationProvider: `${AUTHENTICATION}.DefaultAuthenticationProvider`,
  authenticationMetadataProvider: `${AUTHENTICATION}.LocalAuthenticationMetadataProvider`,
  authorizationProvider: `${AUTHORIZATION}.DefaultAuthorizationProvider`,
  authorizationMetadataProvider: `${AUTHORIZATION}.LocalAuthorizationMetadataProvider`,
}

/** Part of a request to a client program: its user, and the issuer that it trusts. */
export interface SecuredRequest {
  readonly accessKey?: string
  readonly secretKey?: string
  /** Turns TLS on. */
  readonly caPath?: string
}

/** The same for Agena's client. */
export function securedOptions(
  request: SecuredRequest,
): Pick<ClientOptions, 'credentials' | 'tls'> {
  const { accessKey, secretKey = '', caPath } = request
  return {
    credentials: accessKey === undefined ? undefined : { accessKey, secretKey },
    tls: caPath === undefined ? false : { ca: readFileSync(caPath), servername: SERVER_NAME },
  }
}

export class Security implements AsyncDisposable {
  /** Settings of a broker that enforces both. */
  readonly brokerSettings: Readonly<Record<string, string>>
  /** System properties of Java's clients, with which they verify its certificate. */
  readonly javaProperties: Readonly<Record<string, string>>
  /** The Super user. */
  readonly root: Required<SecuredRequest>
  readonly #issuer: Issuer
  #admin: AdminClient | undefined

  static async open(): Promise<Security> {
    const issuer = await Issuer.make()
    const alternative = `DNS:${SERVER_NAME},DNS:localhost,IP:127.0.0.1`
    return new Security(issuer, await issuer.issue(SERVER_NAME, { alternative }))
  }

  private constructor(
    issuer: Issuer,
    { certPath, keyPath }: { certPath: string; keyPath: string },
  ) {
    const { caPath } = issuer
    this.#issuer = issuer
    this.root = { accessKey: 'root', secretKey: 'root-password', caPath }
    this.brokerSettings = {
      accessControl: 'enforce',
      initAuthenticationUser: JSON.stringify({ username: 'root', password: this.root.secretKey }),
      'tls.server.mode': 'enforcing',
      'tls.server.certPath': certPath,
      'tls.server.keyPath': keyPath,
      'tls.client.trustCertPath': caPath,
    }
    this.javaProperties = {
      ...PATIENT_CLIENTS,
      'tls.test.mode.enable': 'false',
      'tls.client.authServer': 'true',
      'tls.client.trustCertPath': caPath,
    }
  }

  /** A client of the Super user. All calls must name the same cluster. */
  admin({ nameServer }: Cluster): AdminClient {
    const options = { nameServers: [nameServer], requestTimeoutMs: ADMIN_TIMEOUT_MS }
    this.#admin ??= new AdminClient({ ...options, ...securedOptions(this.root) })
    return this.#admin
  }

  /**
   * Creates a Normal user that may send to and consume from the topics that begin with its name,
   * in the groups that do, and send traces.
   */
  async createUser(
    cluster: Cluster,
    name: string,
    { access }: AdminClient = this.admin(cluster),
  ): Promise<Required<SecuredRequest>> {
    const password = `${name}-password`
    const user = { username: name, password, userType: 'Normal', userStatus: 'enable' }
    await access.createUser(cluster.broker, user)
    const allow = (resource: string, ...actions: string[]) => {
      return { resource, actions, sourceIps: undefined, decision: 'Allow' }
    }
    const entries = [
      allow(`Topic:${name}*`, 'Pub', 'Sub'),
      allow(`Group:${name}*`, 'Sub'),
      allow('Topic:RMQ_SYS_TRACE_TOPIC', 'Pub'),
    ]
    const policies = [{ policyType: 'Custom', entries }]
    await access.createAcl(cluster.broker, { subject: `User:${name}`, policies })
    return { ...this.root, accessKey: name, secretKey: password }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#admin?.close()
    await this.#issuer[Symbol.asyncDispose]()
  }
}
