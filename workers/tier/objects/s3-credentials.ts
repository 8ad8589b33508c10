/** Keys from the settings, or from AWS's package. No message repeats a key. */
import { createRequire } from 'node:module'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { performance } from '../../../engine/base/real-timers.ts'
import type { TierAccess } from '../object-store.ts'
import { firstSet } from './s3-location.ts'
import { invalid } from './unavailable.ts'

type AwsPackage = typeof import('@aws-sdk/credential-provider-node')

const AWS_PACKAGE = '@aws-sdk/credential-provider-node'
/** Rejected requests must not flood the service that issues credentials. */
const RELOAD_INTERVAL_MS_MIN = 1000

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  /** Empty or absent for permanent keys. */
  readonly sessionToken?: string
}

export interface CredentialSource {
  readonly get: () => Credentials | Promise<Credentials>
  /** Drops what is cached, because the server has rejected it. */
  readonly reload?: () => void
}

/** @throws {StoreError} `STORE_OPTION_INVALID` */
export function credentialSourceOf(access: TierAccess, env: NodeJS.ProcessEnv): CredentialSource {
  if (access.tierCredentials === 'aws') return awsSource()
  const keys = keysOf(access, env)
  return { get: () => keys }
}

export function areSame(left: Credentials, right: Credentials): boolean {
  const names = ['accessKeyId', 'secretAccessKey', 'sessionToken'] as const
  return names.every((name) => left[name] === right[name])
}

function keysOf(access: TierAccess, env: NodeJS.ProcessEnv): Credentials {
  const accessKeyId = firstSet(access.tierAccessKey, env['AWS_ACCESS_KEY_ID'])
  const secretAccessKey = firstSet(access.tierSecretKey, env['AWS_SECRET_ACCESS_KEY'])
  if (accessKeyId === '' || secretAccessKey === '') {
    throw invalid(
      'a tier in S3 needs tierAccessKey and tierSecretKey (objectStoreAccessKey and ' +
        'objectStoreSecretKey), AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, ' +
        'or tierCredentials=aws',
    )
  }
  // A token is valid only with the key that it was issued for.
  const hasToken = accessKeyId === firstSet(env['AWS_ACCESS_KEY_ID'])
  const sessionToken = hasToken ? firstSet(env['AWS_SESSION_TOKEN']) : ''
  // Both become headers, and Node's error about an invalid header quotes it.
  if (/[^ -~]/.test(accessKeyId + sessionToken)) {
    throw invalid(
      'tierAccessKey (objectStoreAccessKey) and AWS_SESSION_TOKEN must be printable ASCII',
    )
  }
  return { accessKeyId, secretAccessKey, sessionToken }
}

/** The provider caches credentials, and renews them before they expire. */
function awsSource(): CredentialSource {
  const { defaultProvider } = loadAwsPackage()
  const start = () => defaultProvider({ ignoreCache: true })
  let provider = start()
  let reloadMs = Number.NEGATIVE_INFINITY
  return {
    get: () => provider(),
    reload() {
      if (performance.now() < reloadMs + RELOAD_INTERVAL_MS_MIN) return
      reloadMs = performance.now()
      provider = start()
    },
  }
}

function loadAwsPackage(): AwsPackage {
  try {
    return createRequire(import.meta.url)(AWS_PACKAGE) as AwsPackage
  } catch (error) {
    if (systemErrorCode(error) !== 'MODULE_NOT_FOUND') throw error
    throw invalid(`tierCredentials=aws needs a package beside Agena: npm install ${AWS_PACKAGE}`)
  }
}
