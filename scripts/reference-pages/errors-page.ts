/**
 * The index of error codes. A code is a member of a type `…ErrorCode`. The first sentence of its
 * comment is the cause, and the rest is the remedy.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { alertOf } from '../../net/metrics/alerts.ts'
import { HEALTH_CODES, type HealthCode } from '../../net/protocol/health-codes.ts'
import { markdownTable } from '../markdown-table.ts'
import { packageRoot } from '../package-root.ts'

const FOLDERS = ['engine', 'workers', 'net']
const CODE_TYPE = /^(?:export )?type \w+ErrorCode =(.*?)(?=^\S|$(?!\n))/gms
const MEMBER = /(?:\/\*\*(.*?)\*\/[\s|]*)?'([A-Z\d_]+)'/gs
/** Finds codes that bypass those types. `Http2Error` takes the names of RFC 9113. */
const USED_CODE = /(?:new (?!Http2)\w*(?:Error|Refusal)\([^'()]*|AgenaError<)'([A-Z]+_[A-Z_]+)'/g
/** A sentence such as "Nothing was changed." is no remedy. */
const CAUSE_AND_REMEDY = /^(.*?\.(?: Nothing was \w+\.)?)(?: (.*))?$/
const STATES = { none: 'ready', sends: 'ready for consumers', all: 'not ready', fatal: 'not live' }

type Row = readonly [code: string, cause: string, remedy: string]

/** The text of docs/errors.md. */
export function errorsPage(): string {
  const sources = FOLDERS.flatMap((folder) =>
    readdirSync(join(packageRoot, folder), { encoding: 'utf8', recursive: true })
      .filter((path) => path.endsWith('.ts'))
      .map((path) => readFileSync(join(packageRoot, folder, path), 'utf8')),
  )
  const rows = errorRows(sources).map(([code, ...texts]) => [`\`${code}\``, ...texts])
  return `# Error codes

An error's \`code\` stays the same in later releases; its message has the details, and may change.
Commands and logs print the code in parentheses. Troubleshooting lists
[RocketMQ's response codes](troubleshooting.md#response-codes), and the codes of
[health checks](#health-codes) are below. A logged code \`HTTP2_…\` is the error of RFC 9113 with
which the broker closed a gRPC connection: check that client, and any proxy before the broker.
The [log library](store-library.md) explains its warnings \`STORE_FIELD_IGNORED\` and
\`STORE_STREAM_INCONSISTENT\`.

${markdownTable(['code', 'cause', 'remedy'], rows)}

## Health codes

A failed [health check](operating.md#health-checks) has one of these codes. The store and the tier
can also report their errors from above, which count as \`STORE_IO_FAILED\` and
\`STORE_TIER_UNAVAILABLE\`.

${healthTable()}
`
}

function healthTable(): string {
  const rows = Object.entries(HEALTH_CODES).map(([code, { impact, cause, remedy }]) => {
    const { name, severity } = alertOf(code as HealthCode)
    return [`\`${code}\``, cause, STATES[impact], `\`${name}\`, ${severity}`, remedy]
  })
  return markdownTable(['code', 'cause', 'state', 'alert', 'remedy'], rows)
}

/** The codes of these source texts, sorted. @throws {Error} if one lacks its cause or remedy */
export function errorRows(sources: readonly string[]): Row[] {
  const rows = sources
    .flatMap((text) => [...text.matchAll(CODE_TYPE)])
    .flatMap(([, members = '']) => [...members.matchAll(MEMBER)])
    .map(([, comment = '', code = '']): Row => {
      const text = comment.replaceAll(/\s*\n\s*\*? */g, ' ').trim()
      const [, cause = '', remedy = ''] = CAUSE_AND_REMEDY.exec(text) ?? []
      return [code, cause, remedy]
    })
  const used = sources.flatMap((text) => [...text.matchAll(USED_CODE)].map(([, code]) => code))
  const lacking = new Set([...used, ...rows.map(([code]) => code)])
  for (const [code, , remedy] of rows) if (remedy !== '') lacking.delete(code)
  if (lacking.size > 0) {
    const rule = 'in a type …ErrorCode, with one sentence for the cause and then the remedy'
    throw new Error(`${[...lacking].join(', ')}: each code needs a comment ${rule}`)
  }
  return rows.sort(([left], [right]) => (left < right ? -1 : 1))
}
