/** Servers in front of MinIO that differ from it as their vendors document, or as users report. */
import { createHash, createHmac } from 'node:crypto'
import { once } from 'node:events'
import { createServer, request as httpRequest, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { AwsV4Signer } from 'aws4fetch'
import { onTestFinished, vi } from 'vitest'
import type { S3Server } from '../../../../scripts/s3/s3-server.ts'
import { exchange } from '../../../../workers/tier/objects/http-exchange.ts'

export interface Call {
  readonly method: string
  /** As the client has sent it. */
  readonly url: URL
  readonly headers: Record<string, string>
  readonly body: Buffer
}

export interface Reply {
  readonly status: number
  readonly headers?: IncomingMessage['headers']
  readonly body?: Buffer
}

export type Rule = (call: Call, forward: (call: Call) => Promise<Reply>) => Reply | Promise<Reply>

export interface Mock {
  rule: Rule
  readonly calls: Call[]
}

/** A reserved name, which no test resolves: the mock is also the proxy for it. */
export const ENDPOINT = 'http://s3.test'
const CONDITIONS = ['if-match', 'if-none-match']
const CRC = ['x-amz-checksum-crc32', 'x-amz-checksum-algorithm']

export const pass: Rule = (call, forward) => forward(call)

export function rejection(status: number, code: string, headers: Reply['headers'] = {}): Reply {
  return { status, headers, body: Buffer.from(`<Error><Code>${code}</Code></Error>`) }
}

export function without(call: Call, ...names: readonly string[]): Call {
  const kept = Object.entries(call.headers).filter(([name]) => !names.includes(name))
  return { ...call, headers: Object.fromEntries(kept) }
}

function has({ headers }: Call, names: readonly string[]): boolean {
  return names.some((name) => name in headers)
}

/** A server with a header of its own for "only if absent", which verifies only an MD5. */
function creating(name: string, value: string, conflict: Reply): Rule {
  return async (call, forward) => {
    if (call.body.includes('<ChecksumCRC32>')) return rejection(400, 'MalformedXML')
    const isData = call.method === 'PUT' && !call.url.pathname.endsWith('/probe')
    if (isData && !has(call, ['content-md5'])) return rejection(400, 'NothingVerifiesTheBody')
    const plain = without(call, name, ...CONDITIONS, ...CRC)
    if (call.headers[name] !== value) return forward(plain)
    const reply = await forward({ ...plain, headers: { ...plain.headers, 'if-none-match': '*' } })
    return reply.status === 412 ? conflict : reply
  }
}

const EXISTS = rejection(409, 'FileAlreadyExists')

export const VENDORS = {
  OSS: async (call, forward) => {
    const { method, url } = call
    if (url.hostname === 's3.test') return rejection(403, 'SecondLevelDomainForbidden')
    if (has(call, CONDITIONS)) return rejection(400, 'NotImplemented')
    if (method === 'GET' && has(call, ['range'])) {
      const { status, headers } = await forward({ ...without(call, 'range'), method: 'HEAD' })
      const end = Number(call.headers['range']!.split('-')[1])
      const isBeyond = status === 200 && end >= Number(headers?.['content-length'])
      if (isBeyond) return forward(without(call, 'range'))
    }
    return creating('x-oss-forbid-overwrite', 'true', EXISTS)(call, forward)
  },
  COS: (call, forward) =>
    call.url.hostname === 's3.test'
      ? rejection(403, 'PathStyleDomainForbidden')
      : creating('x-cos-forbid-overwrite', 'true', EXISTS)(call, forward),
  GCS: (call, forward) => {
    const names = Object.keys(call.headers).join()
    if (names.includes('x-amz-') && names.includes('x-goog-')) {
      return rejection(400, 'ExcessHeaderValues')
    }
    if (call.method === 'POST' && !has(call, ['content-length'])) {
      return rejection(411, 'MissingContentLength')
    }
    const conflict = rejection(412, 'PreconditionFailed')
    return creating('x-goog-if-generation-match', '0', conflict)(call, forward)
  },
  'R2 without CRC-32': (call, forward) =>
    has(call, CRC) ? rejection(501, 'NotImplemented') : forward(call),
  Ceph: (call, forward) =>
    call.headers['if-match']?.includes('"') ? rejection(412, 'PreconditionFailed') : forward(call),
} satisfies Record<string, Rule>

/** Serves {@link ENDPOINT} and all other names, for the stores that this test opens afterwards. */
export async function startMock(server: S3Server, rule: Rule = pass): Promise<Mock> {
  const mock: Mock = { rule, calls: [] }
  const serve = async (incoming: IncomingMessage): Promise<Reply> => {
    const headers = incoming.headers as Call['headers']
    const url = new URL(incoming.url!)
    const call = { method: incoming.method!, url, headers, body: await buffer(incoming) }
    mock.calls.push(call)
    if (headers['authorization'] !== (await authorizationOf(call, server.secretKey))) {
      return rejection(403, 'SignatureDoesNotMatch')
    }
    return mock.rule(call, (changed) => forwardTo(server, changed))
  }
  const proxy = createServer((incoming, response) => {
    serve(incoming).then(
      ({ status, headers, body }) => response.writeHead(status, headers).end(body),
      () => response.destroy(),
    )
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  vi.stubEnv('http_proxy', `127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  vi.stubEnv('no_proxy', 'nothing.test')
  onTestFinished(() => {
    vi.unstubAllEnvs()
    proxy.close().closeAllConnections()
  })
  return mock
}

/** What a library makes of the request. For Google, it gives only the canonical form. */
async function authorizationOf({ method, url, headers }: Call, secret: string): Promise<string> {
  const [, algorithm, id = '', scope = '', names = ''] =
    /^(\S+) Credential=([^/]+)\/(\S+), SignedHeaders=(\S+),/.exec(headers['authorization']!) ?? []
  const [day = '', region = ''] = scope.split('/')
  const isGoogle = algorithm === 'GOOG4-HMAC-SHA256'
  const datetime = headers[isGoogle ? 'x-goog-date' : 'x-amz-date']!
  const needed = Object.keys(headers).filter((name) => name.startsWith('x-'))
  const signed = [...new Set([...names.split(';'), ...needed])].toSorted()
  const signer = new AwsV4Signer({
    ...{ accessKeyId: id, secretAccessKey: secret, service: 's3', region, datetime },
    ...{ method, url: url.href, allHeaders: true },
    headers: signed.map((name): [string, string] => [name, headers[name]!]),
  })
  if (!isGoogle) return signer.authHeader()
  signer.signedHeaders = signed.join(';')
  signer.canonicalHeaders = signed.map((name) => `${name}:${headers[name]}`).join('\n')
  const hash = createHash('sha256').update(await signer.canonicalString())
  const expected = `${day}/${region}/storage/goog4_request`
  let key = Buffer.from(`GOOG4${secret}`)
  for (const part of expected.split('/')) key = createHmac('sha256', key).update(part).digest()
  const text = `${algorithm}\n${datetime}\n${expected}\n${hash.digest('hex')}`
  const proof = createHmac('sha256', key).update(text).digest('hex')
  return `${algorithm} Credential=${id}/${expected}, SignedHeaders=${names}, Signature=${proof}`
}

async function forwardTo(server: S3Server, call: Call): Promise<Reply> {
  const { method, url, body } = call
  const bucket = url.hostname.includes(`${server.bucket}.`) ? `/${server.bucket}` : ''
  const signed = await new AwsV4Signer({
    ...{ accessKeyId: server.accessKey, secretAccessKey: server.secretKey, service: 's3', method },
    url: server.endpoint + bucket + url.pathname + url.search,
    headers: without(call, 'authorization', 'x-amz-security-token').headers,
  }).sign()
  const headers = Object.fromEntries(signed.headers)
  return exchange(httpRequest(signed.url, { method, headers }), { body }, 60_000)
}
