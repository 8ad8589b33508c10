/** What a broker and its load need for signed requests, for TLS, and for a rate limit. */
import { execFileSync, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import type { Credentials } from '../../../net/protocol/request-signature.ts'
import { commandLinePath } from '../../agena-program.ts'
import { NotInstalledError } from './server.ts'

/** Only Agena has rate limits. */
export type ProtectionName = 'acl' | 'tls' | 'acl and tls' | 'rate limit'

type Texts = Readonly<Record<string, string>>

export interface Protection {
  /** For Agena's master and slave. */
  readonly settings?: Texts
  /** The same for RocketMQ's, which take those of TLS as system properties. */
  readonly javaSettings?: Texts
  readonly javaProperties?: Texts
  /** A Super user. */
  readonly admin?: Credentials
  /** Prepares the started broker for the load; returns the load's environment variables. */
  admit(broker: string): Texts
}

const USER = 'bench'
/** Messages per second, which no load reaches. */
const RATE_LIMIT = 100_000_000
const AUTHENTICATION = 'org.apache.rocketmq.auth.authentication.provider'
const AUTHORIZATION = 'org.apache.rocketmq.auth.authorization.provider'

/** @throws {NotInstalledError} without `openssl` */
export function createProtection(name: ProtectionName, scratch: string): Protection {
  if (name === 'rate limit') return { admit: limitRates }
  if (name === 'acl') return accessControl()
  if (name === 'tls') return encryption(scratch)
  const [acl, tls] = [accessControl(), encryption(scratch)]
  return {
    ...acl,
    ...tls,
    settings: { ...acl.settings, ...tls.settings },
    admit: (broker) => ({ ...acl.admit(broker), ...tls.admit(broker) }),
  }
}

function administer(broker: string, words: string, variables: Texts = {}): void {
  const command = [commandLinePath, 'admin', ...words.split(' '), '-b', broker]
  execFileSync(process.execPath, command, { env: { ...process.env, ...variables }, stdio: 'pipe' })
}

function limitRates(broker: string): Texts {
  for (const topic of topicsOf({ mix: 'realistic' })) {
    administer(broker, `updateRateLimit -r Topic:${topic} -d send -m ${RATE_LIMIT}`)
  }
  return {}
}

/** The load is a normal user, since the permissions of a Super user are not looked up. */
function accessControl(): Protection {
  const admin = { accessKey: 'admin', secretKey: randomUUID() }
  const password = randomUUID()
  const innerClientAuthenticationCredentials = JSON.stringify(admin)
  return {
    admin,
    settings: { accessControl: 'enforce', innerClientAuthenticationCredentials },
    javaSettings: {
      innerClientAuthenticationCredentials,
      authenticationEnabled: 'true',
      authenticationProvider: `${AUTHENTICATION}.DefaultAuthenticationProvider`,
      authenticationMetadataProvider: `${AUTHENTICATION}.LocalAuthenticationMetadataProvider`,
      authorizationEnabled: 'true',
      authorizationProvider: `${AUTHORIZATION}.DefaultAuthorizationProvider`,
      authorizationMetadataProvider: `${AUTHORIZATION}.LocalAuthorizationMetadataProvider`,
    },
    admit: (broker) => {
      const variables = { AGENA_ACCESS_KEY: admin.accessKey, AGENA_SECRET_KEY: admin.secretKey }
      const resources = 'Topic:AgenaBench*,Topic:Warm*,Group:agena_bench*,Cluster:*'
      for (const words of [
        `createUser -u ${USER} -p ${password} -t Normal`,
        `createAcl -s User:${USER} -r ${resources} -a Pub,Sub,Create,Get -d Allow`,
      ]) {
        administer(broker, words, variables)
      }
      return { AGENA_ACCESS_KEY: USER, AGENA_SECRET_KEY: password }
    },
  }
}

function encryption(scratch: string): Protection {
  if (spawnSync('openssl', ['version']).status !== 0) {
    throw new NotInstalledError('no openssl on this machine')
  }
  mkdirSync(scratch, { recursive: true })
  const [certPath, keyPath] = [join(scratch, 'server.pem'), join(scratch, 'server.key')]
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 ' +
    '-subj /CN=localhost -addext subjectAltName=DNS:localhost'
  const files = ['-keyout', keyPath, '-out', certPath]
  execFileSync('openssl', [...request.split(' '), ...files], { stdio: 'pipe' })
  const settings = { 'tls.server.certPath': certPath, 'tls.server.keyPath': keyPath }
  return {
    settings,
    javaProperties: { ...settings, 'tls.test.mode.enable': 'false' },
    admit: () => ({ AGENA_TLS_CA: certPath, AGENA_TLS_SERVER_NAME: 'localhost' }),
  }
}
