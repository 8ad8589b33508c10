/** How Apache's clients differ, by the language and version in the headers of their calls. */

export interface ClientTraits {
  /** The lists of addresses that it can use for one broker. C#'s would use only the first. */
  readonly lists: 'none' | 'ipv4' | 'ip'
  /** It joins a list to a gRPC target as it is, without its scheme. */
  readonly needsTargetPrefix: boolean
  readonly verifiesCertificates: boolean
  /** All its calls wait while it dials, and it repeats an acknowledgement there without end. */
  readonly blocksOnDeadAddress: boolean
  /** It starts with a dead address in a route, and keeps that route for good. */
  readonly keepsFirstRoute: boolean
  /** Its producers use only writable queues, and its consumers only readable ones. */
  readonly heedsPermissions: boolean
  /** False if it fails on the message type `PRIORITY`; undefined if that is unknown. */
  readonly knowsPriorities: boolean | undefined
  /** It goes on without a broken telemetry stream: Go's for five minutes, Python's for good. */
  readonly worksWithoutStream: boolean
  /** It adds one lite topic at a time, and may send each character as a name. */
  readonly splitsLiteTopic: boolean
}

const UNKNOWN: ClientTraits = {
  lists: 'none',
  needsTargetPrefix: false,
  verifiesCertificates: true,
  blocksOnDeadAddress: false,
  keepsFirstRoute: false,
  heedsPermissions: false,
  knowsPriorities: undefined,
  worksWithoutStream: false,
  splitsLiteTopic: false,
}

/** The client for Node.js names this as its language. */
const NODE = 'HTTP'
/** Also a version that cannot be read. */
const ANY = ''
const VERSION = /^(\d+)\.(\d+)\.(\d+)/

/** Each row applies from its version on, and overrides those above it. */
const ROWS: readonly (readonly [language: string, since: string, Partial<ClientTraits>])[] = [
  ['', ANY, { lists: 'ip' }],
  ['JAVA', ANY, { lists: 'ip', verifiesCertificates: false, heedsPermissions: true }],
  ['JAVA', '0.0.0', { knowsPriorities: false }],
  ['JAVA', '5.2.0', { knowsPriorities: true }],
  ['DOTNET', ANY, { heedsPermissions: true }],
  ['DOTNET', '0.0.0', { knowsPriorities: false }],
  ['DOTNET', '5.2.1', { knowsPriorities: true }],
  ['PYTHON', ANY, { lists: 'ipv4', heedsPermissions: true, worksWithoutStream: true }],
  ['PYTHON', ANY, { splitsLiteTopic: true }],
  ['PYTHON', '5.1.2', { knowsPriorities: true }],
  [NODE, ANY, { keepsFirstRoute: true }],
  [NODE, '1.0.0', { lists: 'ipv4', needsTargetPrefix: true }],
  [NODE, '1.0.8', { knowsPriorities: true }],
  // A later one may add the scheme itself.
  [NODE, '1.0.9', { lists: 'none' }],
  ['GO', ANY, { verifiesCertificates: false, blocksOnDeadAddress: true, worksWithoutStream: true }],
  // 5.1.3 can use a list too, but sends the same version as 5.1.2, which picks a random address.
  ['GO', '5.1.4', { lists: 'ipv4' }],
]

/** The value of `x-mq-language`, with one spelling for Go. */
export function languageIn(header: string): string {
  return header === 'GOLANG' ? 'GO' : header
}

/**
 * Whether it consumes the lite topics of a response in turn, unless they are message groups. Each
 * receive asks, so this is no row.
 */
export function groupsLiteTopics(header: string): boolean {
  return header === 'PYTHON'
}

export function traitsOf(header: string, version: string): ClientTraits {
  const rows = ROWS.filter(
    ([language, since]) => language === languageIn(header) && isAtLeast(version, since),
  )
  return Object.assign({}, UNKNOWN, ...rows.map(([, , traits]) => traits))
}

function isAtLeast(version: string, since: string): boolean {
  if (since === ANY) return true
  const numbers = VERSION.exec(version)?.slice(1)
  if (numbers === undefined) return false
  const differences = since.split('.').map((one, at) => Number(numbers[at]) - Number(one))
  return (differences.find((one) => one !== 0) ?? 0) >= 0
}
