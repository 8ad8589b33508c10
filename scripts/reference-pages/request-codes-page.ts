import { RequestCode } from '../../net/protocol/request-code.ts'
import { markdownTable } from '../markdown-table.ts'
import { codesByServer } from './answered-codes.ts'

const INTRODUCTION = `# Request codes

The request codes of Apache RocketMQ 5.5.0 and of Agena, and who handles them. Clients get
their requests from brokers. A broker or name server responds to every other code with
\`REQUEST_CODE_NOT_SUPPORTED\` (3), and so does RocketMQ with Agena's own, from 30001 on.`

/** The text of docs/request-codes.md. */
export async function requestCodesPage(): Promise<string> {
  const servers = await codesByServer()
  const rows = Object.entries(RequestCode).map(([name, code]) => {
    const by = [...servers].filter(([, codes]) => codes.has(code)).map(([server]) => server)
    return [String(code), `\`${name}\``, by.join(', ')] as const
  })
  const answered = rows.filter(([, , by]) => by !== '')
  const unanswered = rows.filter(([, , by]) => by === '').map(([code, name]) => [code, name])
  return `${INTRODUCTION}

## Supported

${markdownTable(['code', 'name', 'by'], answered)}

## Not supported

${markdownTable(['code', 'name'], unanswered)}
`
}
