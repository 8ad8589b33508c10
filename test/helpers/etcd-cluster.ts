import { execFile } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { freePort } from '../../scripts/java/free-ports.ts'
import { Issuer } from './certificates.ts'
import { ETCD_PROGRAM } from './etcd-server.ts'
import { ServerProgram } from './server-program.ts'

/** A user with a role of the same name. */
export interface EtcdUser {
  readonly name: string
  readonly password: string
  /** For the prefix `agena/`. */
  readonly permission: 'READ' | 'READWRITE'
}

interface Member {
  readonly name: string
  readonly url: string
  readonly peerUrl: string
  program?: ServerProgram
}

const ROOT = { name: 'root', password: 'root-password' }

/** Three members of etcd on loopback that require client certificates. */
export class EtcdCluster implements AsyncDisposable {
  readonly issuer: Issuer
  readonly #members: readonly Member[]
  readonly #words: readonly string[]
  #isAuthEnabled = false

  /** @param tokens etcd's default, or JSON web tokens that expire after two seconds */
  static async start(tokens: 'simple' | 'jwt' = 'simple'): Promise<EtcdCluster> {
    const issuer = await Issuer.make()
    const { certPath, keyPath } = await issuer.issue('etcd', { alternative: 'IP:127.0.0.1' })
    await issuer.issue('client', { subject: '/O=agena' })
    const words = [
      ...['--cert-file', certPath, '--key-file', keyPath],
      ...['--client-cert-auth', '--trusted-ca-file', issuer.caPath],
      ...['--heartbeat-interval', '60', '--election-timeout', '300', '--bcrypt-cost', '4'],
      ...(tokens === 'jwt' ? ['--auth-token', await jwtSetting(issuer.folder)] : []),
    ]
    // etcd runs as another user.
    chmodSync(issuer.folder, 0o755)
    chmodSync(keyPath, 0o644)
    const members: Member[] = []
    for (const name of ['a', 'b', 'c']) {
      const url = `https://127.0.0.1:${await freePort()}`
      members.push({ name, url, peerUrl: `http://127.0.0.1:${await freePort()}` })
    }
    const cluster = new EtcdCluster(issuer, members, words)
    const starts = await Promise.allSettled(cluster.urls.map((url) => cluster.start(url)))
    const failed = starts.find((start) => start.status === 'rejected')
    if (failed === undefined) return cluster
    await cluster[Symbol.asyncDispose]()
    throw failed.reason
  }

  private constructor(issuer: Issuer, members: readonly Member[], words: readonly string[]) {
    this.issuer = issuer
    this.#members = members
    this.#words = words
  }

  get urls(): readonly string[] {
    return this.#members.map(({ url }) => url)
  }

  /** The CA, and a client certificate without a common name. */
  get files(): { readonly ca: string; readonly cert: string; readonly key: string } {
    const { caPath: ca, folder } = this.issuer
    return { ca, cert: join(folder, 'client.pem'), key: join(folder, 'client.key') }
  }

  /** Starts a member, with its data if it ran before. */
  async start(url: string): Promise<void> {
    const member = this.#member(url)
    const { name, peerUrl } = member
    const cwd = join(this.issuer.folder, name)
    mkdirSync(cwd, { recursive: true, mode: 0o700 })
    const words = [
      ...['--name', name, '--data-dir', cwd, ...this.#words],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', this.#members.map((one) => `${one.name}=${one.peerUrl}`).join()],
    ]
    const options = {
      cwd,
      ready: /serving client (requests on|traffic)/,
      signal: 'SIGKILL',
    } as const
    member.program = await ServerProgram.start(ETCD_PROGRAM!, words, options)
  }

  async kill(url: string): Promise<void> {
    await this.#member(url).program?.[Symbol.asyncDispose]()
  }

  signal(url: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#member(url).program!.signal(signal)
  }

  async leaderUrl(): Promise<string> {
    for (const url of this.urls) {
      const { leader, header } = await this.asRoot('maintenance/status', {}, url)
      if (leader === (header as Record<string, unknown>)['member_id']) return url
    }
    throw new Error('etcd has no leader')
  }

  async addUser({ name, password, permission }: EtcdUser): Promise<void> {
    await this.asRoot('auth/user/add', { name, password })
    await this.asRoot('auth/role/add', { name })
    const perm = { permType: permission, key: btoa('agena/'), range_end: btoa('agena0') }
    await this.asRoot('auth/role/grant', { name, perm })
    await this.asRoot('auth/user/grant', { user: name, role: name })
  }

  async enableAuth(): Promise<void> {
    await this.addUser({ ...ROOT, permission: 'READWRITE' })
    await this.asRoot('auth/enable', {})
    this.#isAuthEnabled = true
  }

  /** Sends a request to the JSON gateway, with all permissions. */
  async asRoot(path: string, body: object, url = this.urls[0]!): Promise<Record<string, unknown>> {
    if (!this.#isAuthEnabled) return this.#post(`${url}/v3/${path}`, body, {})
    const { token } = await this.#post(`${url}/v3/auth/authenticate`, ROOT, {})
    return this.#post(`${url}/v3/${path}`, body, { authorization: String(token) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const url of this.urls) await this.kill(url)
    await this.issuer[Symbol.asyncDispose]()
  }

  #member(url: string): Member {
    return this.#members.find((member) => member.url === url)!
  }

  async #post(
    url: string,
    body: object,
    headers: Record<string, string>,
  ): Promise<Record<string, unknown>> {
    const pems = Object.entries(this.files).map(([option, path]) => [option, readFileSync(path)])
    const options = { ...Object.fromEntries(pems), method: 'POST', headers, agent: false }
    const response = await new Promise<Record<string, unknown>>((resolve, reject) => {
      request(url, options, (received) => resolve(json(received) as Promise<never>))
        .on('error', reject)
        .end(JSON.stringify(body))
    })
    if ('code' in response) throw new Error(`${url}: ${JSON.stringify(response)}`)
    return response
  }
}

async function jwtSetting(folder: string): Promise<string> {
  const path = join(folder, 'jwt.key')
  await promisify(execFile)('openssl', [
    'ecparam',
    '-name',
    'prime256v1',
    '-genkey',
    '-noout',
    '-out',
    path,
  ])
  chmodSync(path, 0o644)
  return `jwt,priv-key=${path},sign-method=ES256,ttl=2s`
}
