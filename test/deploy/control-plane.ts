/**
 * Kubernetes' API server and its controller of StatefulSets, on loopback. There are no nodes: no
 * container runs, and the test says which pods are ready.
 */
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { vi } from 'vitest'
import { freePort } from '../../scripts/java/free-ports.ts'
import { ETCD_MISSING, EtcdServer } from '../helpers/etcd-server.ts'
import { findProgram, ServerProgram } from '../helpers/server-program.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { CHART, helm, NAMESPACE } from './helm.ts'

const absent = ['kube-apiserver', 'kube-controller-manager', 'helm'].find(
  (one) => !findProgram(one),
)
/** Reason to skip tests with Kubernetes, or an empty text. */
export const KUBERNETES_MISSING = absent ? ` (skipped: no ${absent} here)` : ETCD_MISSING
export const CORE = `/api/v1/namespaces/${NAMESPACE}`
export const SETS = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets`
const PATIENT = { timeout: 90_000, interval: 100 }

/** The fields of pods and StatefulSets that tests read. */
interface Item {
  readonly metadata: { name: string; generation: number }
  readonly spec: { replicas?: number }
  readonly status: Readonly<Record<string, unknown>>
}

export class ControlPlane implements AsyncDisposable {
  readonly #folder = temporaryFolder('kubernetes')
  readonly #kubeconfig = join(this.#folder.path, 'kubeconfig')
  readonly #caPath = join(this.#folder.path, 'apiserver.crt')
  readonly #token = randomUUID()
  readonly #servers: AsyncDisposable[] = []
  #url = ''

  async start(): Promise<void> {
    const etcd = await EtcdServer.start()
    this.#servers.push(etcd)
    const port = await freePort()
    this.#url = `https://127.0.0.1:${port}`
    this.#writeFiles()
    await this.#run('kube-apiserver', [
      ...[`--etcd-servers=${etcd.url}`, `--secure-port=${port}`, '--bind-address=127.0.0.1'],
      ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none', '--cert-dir=.'],
      ...['--service-account-key-file=key', '--service-account-signing-key-file=key'],
      ...[`--service-account-issuer=${this.#url}`, '--token-auth-file=tokens'],
      ...['--disable-admission-plugins=ServiceAccount', '--service-cluster-ip-range=10.0.0.0/24'],
    ])
    await vi.waitFor(() => this.call('GET', '/readyz'), PATIENT)
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await this.call('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } })
    await this.#run('kube-controller-manager', [
      ...[`--kubeconfig=${this.#kubeconfig}`, '--secure-port=0', '--leader-elect=false'],
      '--controllers=statefulset,garbagecollector',
    ])
  }

  /** Installs or upgrades a release. */
  apply(release: string, values: object, { chart = CHART, reusesValues = false } = {}): void {
    const words = [
      'upgrade',
      '--install',
      release,
      reusesValues ? '--reuse-values' : '--reset-values',
    ]
    // No variable of the developer may select another cluster.
    const env = { HOME: this.#folder.path }
    helm([...words, '--kubeconfig', this.#kubeconfig], values, { chart, env })
  }

  async call(method: string, path: string, body?: object): Promise<string> {
    const type = method === 'PATCH' ? 'merge-patch+json' : 'json'
    const headers = {
      authorization: `Bearer ${this.#token}`,
      'content-type': `application/${type}`,
    }
    const options = { method, headers, ca: readFileSync(this.#caPath), agent: false }
    const sent = request(this.#url + path, options).end(JSON.stringify(body))
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const content = await text(response)
    if (response.statusCode! >= 300) throw new Error(`${method} ${path}: ${content}`)
    return content
  }

  async list(path: string, release: string): Promise<Item[]> {
    const query = `labelSelector=app.kubernetes.io/instance=${release}`
    return JSON.parse(await this.call('GET', `${path}?${query}`)).items
  }

  async setReady(pod: string, isReady: boolean): Promise<void> {
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }]
    const status = { phase: 'Running', conditions }
    await this.call('PATCH', `${CORE}/pods/${pod}/status`, { status })
  }

  /** Makes each new pod ready, until all pods are those that the release asks for. */
  rollOut(release: string): Promise<void> {
    return vi.waitFor(async () => {
      for (const { metadata, status } of await this.list(`${CORE}/pods`, release)) {
        if (status['phase'] === 'Pending') await this.setReady(metadata.name, true)
      }
      for (const { metadata, spec, status } of await this.list(SETS, release)) {
        const counts = [status['replicas'], status['readyReplicas'], status['updatedReplicas']]
        const isSeen = status['observedGeneration'] === metadata.generation
        if (isSeen && counts.every((count) => count === spec.replicas)) continue
        throw new Error(`${metadata.name} is not rolled out: ${JSON.stringify(status)}`)
      }
    }, PATIENT)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map(async (server) => server[Symbol.asyncDispose]()))
    this.#folder[Symbol.dispose]()
  }

  #writeFiles(): void {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
    const { path } = this.#folder
    writeFileSync(join(path, 'key'), privateKey.export({ type: 'sec1', format: 'pem' }))
    writeFileSync(join(path, 'tokens'), `${this.#token},test,test,system:masters\n`)
    const name = 'test'
    const config = {
      clusters: [{ name, cluster: { server: this.#url, 'certificate-authority': this.#caPath } }],
      users: [{ name, user: { token: this.#token } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
      'current-context': name,
    }
    writeFileSync(this.#kubeconfig, JSON.stringify(config))
  }

  async #run(name: string, words: readonly string[]): Promise<void> {
    const options = { cwd: this.#folder.path, ready: /Golang settings/, signal: 'SIGKILL' } as const
    this.#servers.push(await ServerProgram.start(findProgram(name)!, words, options))
  }
}
