/**
 * A pod of a StatefulSet, started as a kubelet would: as process 1, with its user, only its own
 * variables, and its volumes at their paths. The clone stands in for the image.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join, relative } from 'node:path'
import process from 'node:process'
import { packageRoot } from '../../scripts/package-root.ts'
import { COMMAND_LINE } from '../helpers/agena-process.ts'
import { ETCD_PROGRAM } from '../helpers/etcd-server.ts'
import { until } from '../helpers/until.ts'
import {
  type Container,
  type Manifest,
  NAMESPACE,
  ofKind,
  type PodTemplate,
  type Probe,
  type Texts,
} from './helm.ts'

export const DOMAIN = `${NAMESPACE}.svc.cluster.local`

/** Arguments: the pod's folder, the clone, the program, the working directory, and the command. */
const ENTER = `read -r pid _ </proc/self/stat; echo "$pid" >"$0/pid"
mount -n -t proc proc /proc
mount -n --bind "$1" "$0/run/image"
mount -n --bind "$2" "$0/run/program"
mount -n --rbind "$0/run" /run
mount -n --bind "$0/var/lib" /var/lib
mount -n -t tmpfs -o ro tmpfs /tmp
cd "$3"; shift 3; exec "$@"`

export class Pod {
  readonly name: string
  readonly dnsName: string
  readonly labels: Texts
  readonly template: PodTemplate
  /** The network namespace, while the pod runs. */
  place: string | undefined
  isReady = false
  log = ''
  readonly #folder: string
  readonly #container: Container
  #ended: Promise<number | null> | undefined
  #hasEnded = true

  constructor({ metadata, spec }: Manifest<'StatefulSet'>, index: number, folder: string) {
    this.name = `${metadata.name}-${index}`
    this.dnsName = `${this.name}.${spec.serviceName}.${DOMAIN}`
    this.template = spec.template
    this.labels = {
      ...spec.template.metadata.labels,
      'statefulset.kubernetes.io/pod-name': this.name,
    }
    this.#container = spec.template.spec.containers[0]
    this.#folder = join(folder, this.name)
  }

  /** Makes the volumes, with the owners and modes that `fsGroup` gives them. */
  provision(manifests: readonly Manifest[]): void {
    const { securityContext, volumes = [] } = this.template.spec
    const own = (path: string, mode: number): void => {
      chownSync(path, 0, securityContext.fsGroup)
      chmodSync(path, mode)
    }
    mkdirSync(join(this.#folder, 'run/image'), { recursive: true })
    writeFileSync(join(this.#folder, 'run/program'), '')
    for (const { name, mountPath } of this.#container.volumeMounts) {
      const path = join(this.#folder, mountPath)
      mkdirSync(path, { recursive: true })
      const { secret, configMap } = volumes.find((volume) => volume.name === name) ?? {}
      const sourceName = secret?.secretName ?? configMap?.name
      if (sourceName === undefined) {
        mkdirSync(join(path, 'lost+found'), { mode: 0o700 })
        own(path, 0o2775)
        continue
      }
      const sources = ofKind(manifests, secret === undefined ? 'ConfigMap' : 'Secret')
      const { data } = sources.find(({ metadata }) => metadata.name === sourceName)!
      for (const [key, text] of Object.entries(data)) {
        writeFileSync(join(path, key), text, secret === undefined ? 'utf8' : 'base64')
        own(join(path, key), secret?.defaultMode ?? 0o644)
      }
    }
  }

  /** @param under the words that start a program in its network namespace */
  async start(under: readonly string[]): Promise<void> {
    for (const container of this.template.spec.initContainers ?? []) {
      await this.#run(container, under)
      if ((await this.#ended) !== 0) throw new Error(`${this.name} is not initialized: ${this.log}`)
    }
    await this.#run(this.#container, under)
  }

  /** Empties the data volume of a stopped pod. */
  loseVolume(): void {
    const path = join(this.#folder, this.#container.workingDir)
    for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true })
  }

  async #run(container: Container, under: readonly string[]): Promise<void> {
    const { runAsUser, runAsGroup, fsGroup } = this.template.spec.securityContext
    const { command, args, env = [], workingDir } = container
    const values = new Map<string, string>()
    const expand = (text: string) =>
      text.replace(/\$\((\w+)\)/g, (whole, name) => values.get(name) ?? whole)
    // The chart's only reference is to the pod's name.
    for (const { name, value = this.name } of env) values.set(name, expand(value))
    const isEtcd = command[0] === 'etcd'
    const script =
      command[0] !== 'agena' ? [] : [join('/run/image', relative(packageRoot, COMMAND_LINE))]
    const [program, ...words] = [
      ...under,
      ...['unshare', '--pid', '--fork', '--kill-child', 'sh', '-ec', ENTER, this.#folder],
      ...[packageRoot, isEtcd ? ETCD_PROGRAM! : process.execPath, workingDir],
      ...['setpriv', `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, `--groups=${fsGroup}`],
      ...['--no-new-privs', 'env', '-i', ...[...values].map((entry) => entry.join('='))],
      ...['/run/program', ...script, ...args.map(expand)],
    ]
    writeFileSync(join(this.#folder, 'pid'), '')
    const child = spawn(program!, words, { stdio: ['ignore', 'pipe', 'pipe'] })
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (chunk) => (this.log += String(chunk)))
    }
    this.#hasEnded = false
    this.#ended = once(child, 'close').then(([code]) => {
      this.#hasEnded = true
      return code
    })
    await until(() => this.#pid() > 0 || this.#hasEnded)
  }

  /**
   * Sends a signal to process 1. Resolves with its exit code. etcd can hang after it has handed its
   * leadership over, so it is killed after the grace period, as by Kubernetes. Agena must not hang.
   */
  async stop(signal: NodeJS.Signals): Promise<number | null | undefined> {
    if (!this.#hasEnded) process.kill(this.#pid(), signal)
    if (!this.name.includes('-etcd-')) return this.#ended
    const graceMs = 1000 * this.template.spec.terminationGracePeriodSeconds
    const kill = setTimeout(() => void this.stop('SIGKILL'), graceMs)
    try {
      return await this.#ended
    } finally {
      clearTimeout(kill)
    }
  }

  /** The URLs of the startup, liveness and readiness probes. */
  probes(host: string): string[] {
    const { startupProbe, livenessProbe, readinessProbe } = this.#container
    const urlOf = ({ httpGet, tcpSocket }: Probe): string =>
      httpGet === undefined
        ? `tcp://${host}:${this.port(tcpSocket!.port)}`
        : `http://${host}:${this.port(httpGet.port)}${httpGet.path}`
    return [startupProbe, livenessProbe, readinessProbe].map(urlOf)
  }

  port(name: string): number {
    return this.#container.ports.find((port) => port.name === name)!.containerPort
  }

  #pid(): number {
    return Number(readFileSync(join(this.#folder, 'pid'), 'utf8'))
  }
}
