/** From settings to URLs and credentials. No message repeats a value: it may contain a secret. */
import { StoreError } from '../../../engine/base/errors.ts'
import type { TierAccess } from '../object-store.ts'

interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  /** Empty for permanent keys. */
  readonly sessionToken: string
}

export interface S3Location {
  readonly bucket: string
  /** Ends with a slash. */
  readonly bucketUrl: string
  /** Empty, or ends with a slash. Taken literally, as by the AWS CLI: `%20` is no space. */
  readonly prefix: string
  readonly region: string
  readonly credentials: Credentials
}

/** @throws {StoreError} `STORE_OPTION_INVALID` */
export function s3LocationOf(access: TierAccess, env: NodeJS.ProcessEnv): S3Location {
  const [bucket = '', ...path] = access.tier.slice('s3://'.length).split('/')
  if (!/^[a-z\d][\w.-]*$/i.test(bucket)) {
    throw invalid('tier must be s3://BUCKET/PREFIX, with a valid bucket name and no keys or port')
  }
  // URL parsers would resolve them, and leave the prefix.
  if (path.includes('.') || path.includes('..')) throw invalid('tier must have no folder . or ..')
  const prefix = path.map((name) => (name === '' ? '' : `${name}/`)).join('')
  const region = firstSet(
    access.tierRegion,
    env['AWS_REGION'],
    env['AWS_DEFAULT_REGION'],
    'us-east-1',
  )
  if (!/^[\w-]+$/.test(region)) throw invalid('tierRegion must be a name such as us-east-1')
  const endpoint = firstSet(
    access.tierEndpoint,
    env['AWS_ENDPOINT_URL_S3'],
    env['AWS_ENDPOINT_URL'],
  )
  const bucketUrl = endpoint === '' ? urlAtAws(bucket, region) : urlAtEndpoint(bucket, endpoint)
  return { bucket, bucketUrl, prefix, region, credentials: credentialsOf(access, env) }
}

function urlAtAws(bucket: string, region: string): string {
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // AWS's wildcard certificate covers no bucket name with a dot.
  return /^[a-z\d-]+$/.test(bucket) ? `https://${bucket}.${host}/` : `https://${host}/${bucket}/`
}

function urlAtEndpoint(bucket: string, endpoint: string): string {
  if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint)) {
    throw invalid('tierEndpoint must be an http:// or https:// URL without user, password or query')
  }
  const { href, hostname } = new URL(endpoint)
  const base = href.endsWith('/') ? href : `${href}/`
  return hostname.startsWith(`${bucket}.`) ? base : `${base}${bucket}/`
}

function credentialsOf(access: TierAccess, env: NodeJS.ProcessEnv): Credentials {
  const accessKeyId = firstSet(access.tierAccessKey, env['AWS_ACCESS_KEY_ID'])
  const secretAccessKey = firstSet(access.tierSecretKey, env['AWS_SECRET_ACCESS_KEY'])
  if (accessKeyId === '' || secretAccessKey === '') {
    throw invalid(
      'a tier in S3 needs tierAccessKey and tierSecretKey, ' +
        'or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    )
  }
  // A token is valid only with the key that it was issued for.
  const hasToken = accessKeyId === firstSet(env['AWS_ACCESS_KEY_ID'])
  const sessionToken = hasToken ? firstSet(env['AWS_SESSION_TOKEN']) : ''
  // Both become headers, and Node's error about an invalid header quotes it.
  if (/[^ -~]/.test(accessKeyId + sessionToken)) {
    throw invalid('tierAccessKey and AWS_SESSION_TOKEN must be printable ASCII')
  }
  return { accessKeyId, secretAccessKey, sessionToken }
}

/** Trims, because secrets that come from files often end with a line break. */
function firstSet(...values: readonly (string | undefined)[]): string {
  return values.map((value) => value?.trim() ?? '').find((value) => value !== '') ?? ''
}

function invalid(message: string): StoreError {
  return new StoreError('STORE_OPTION_INVALID', message)
}
