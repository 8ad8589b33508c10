/**
 * From settings to URLs, and what a server's rejection says to change about them. No message
 * repeats a setting's value: it may contain a secret.
 */
import { systemClock } from '../../../engine/base/real-timers.ts'
import type { TierAccess } from '../object-store.ts'
import type { HttpResponse } from './http-exchange.ts'
import { errorCodeOf, textOf } from './s3-xml.ts'
import { invalid } from './unavailable.ts'

const REGION = /^[\w-]+$/
/** Alibaba OSS and Tencent COS, which accept a bucket's name only in the host. */
const VIRTUAL_HOSTS = /\.(aliyuncs\.com|myqcloud\.com|tencentcos\.cn)$/
const PATH_REJECTIONS = /^(SecondLevelDomainForbidden|PathStyleDomainForbidden)$/
const AMAZON_HOST = /(?<=^|\.)s3([.-][a-z]{2}(-[a-z]+)+-\d+)?\.amazonaws\.com(\.cn)?$/
/** Less than any server tolerates, and more than a response takes. */
const SKEW_MS_MAX = 60_000

export interface S3Location {
  readonly bucket: string
  /** Ends with a slash. */
  readonly bucketUrl: string
  /** Replaces `bucketUrl` if the server rejects a bucket's name in the path. */
  readonly spareUrl?: string | undefined
  /** Empty, or ends with a slash. Taken literally, as by the AWS CLI: `%20` is no space. */
  readonly prefix: string
  readonly region: string
  /** How far the server's clock is ahead. */
  readonly skewMs: number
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
  if (!REGION.test(region)) {
    throw invalid('tierRegion (objectStoreRegion) must be a name such as us-east-1')
  }
  const endpoint = firstSet(
    access.tierEndpoint,
    env['AWS_ENDPOINT_URL_S3'],
    env['AWS_ENDPOINT_URL'],
  )
  return { bucket, ...urlsOf(bucket, endpoint, region, access), prefix, region, skewMs: 0 }
}

function urlsOf(
  bucket: string,
  endpoint: string,
  region: string,
  { tierAddressing }: TierAccess,
): Pick<S3Location, 'bucketUrl' | 'spareUrl'> {
  if (endpoint !== '' && !(/^https?:\/\/[^@?#]+$/i.test(endpoint) && URL.canParse(endpoint))) {
    throw invalid(
      'tierEndpoint (objectStoreEndpoint, or AWS_ENDPOINT_URL) must be an http:// or https:// URL ' +
        'without user, password or query',
    )
  }
  const { href, hostname } = new URL(endpoint || `https://${amazonHostOf(region)}`)
  const base = href.endsWith('/') ? href : `${href}/`
  const inPath = `${base}${bucket}/`
  if (tierAddressing === 'path') return { bucketUrl: inPath }
  if (endpoint !== '' && hostname.startsWith(`${bucket}.`)) return { bucketUrl: base }
  const inHost = base.replace('//', `//${bucket}.`)
  // No URL can have a name in front of an IP address.
  if (!URL.canParse(inHost)) {
    if (tierAddressing === 'auto') return { bucketUrl: inPath }
    throw invalid('tierAddressing must not be host for an endpoint with an IP address')
  }
  // AWS's wildcard certificate covers no bucket name with a dot.
  const needsHost = endpoint === '' ? /^[a-z\d-]+$/.test(bucket) : VIRTUAL_HOSTS.test(hostname)
  if (tierAddressing === 'host' || needsHost) return { bucketUrl: inHost }
  return { bucketUrl: inPath, spareUrl: inHost }
}

function amazonHostOf(region: string): string {
  return `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
}

/** The location with which a rejected request can succeed, if the response shows one. */
export function corrected(used: S3Location, response: HttpResponse): S3Location | undefined {
  if (used.spareUrl !== undefined && PATH_REJECTIONS.test(errorCodeOf(response))) {
    return { ...used, bucketUrl: used.spareUrl, spareUrl: undefined }
  }
  const region = regionIn(response)
  if (region !== undefined && region !== used.region) {
    const url = new URL(used.bucketUrl)
    url.hostname = url.hostname.replace(AMAZON_HOST, amazonHostOf(region))
    return { ...used, region, bucketUrl: url.href }
  }
  // Vendors differ in their code for this, and the response to a HEAD has none.
  if (response.status !== 400 && response.status !== 403) return undefined
  const skewMs = Date.parse(response.headers.date ?? '') - systemClock()
  return Math.abs(skewMs - used.skewMs) > SKEW_MS_MAX ? { ...used, skewMs } : undefined
}

/** The bucket's region, from a redirect or from the rejection of a signature for another one. */
export function regionIn({ status, headers, body }: HttpResponse): string | undefined {
  if (status > 400) return undefined
  const region = String(headers['x-amz-bucket-region'] ?? textOf(body.toString(), 'Region'))
  return REGION.test(region) ? region : undefined
}

/**
 * Where a redirect leads.
 * @throws if that is not the same service: a request has a token, messages and passwords
 */
export function redirectOf(source: URL, { status, headers }: HttpResponse): URL | undefined {
  if (![301, 302, 307, 308].includes(status) || headers.location === undefined) return undefined
  const target = new URL(headers.location, source)
  const isSameHost =
    `.${target.hostname}`.endsWith(`.${source.hostname}`) ||
    [source, target].every(({ hostname }) => AMAZON_HOST.test(hostname))
  const isSamePort =
    target.protocol === source.protocol ? target.port === source.port : target.protocol === 'https:'
  if (isSameHost && isSamePort) return target
  throw new Error(`HTTP ${status} leads to ${target.origin}: if you trust it, make it the endpoint`)
}

/** Trims, because secrets that come from files often end with a line break. */
export function firstSet(...values: readonly (string | undefined)[]): string {
  return values.map((value) => value?.trim() ?? '').find((value) => value !== '') ?? ''
}
