/** Runs Helm on deploy/chart. The types have the fields of Kubernetes objects that tests read. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import process from 'node:process'
import { parseAllDocuments } from 'yaml'
import { packageRoot } from '../../scripts/package-root.ts'
import { findProgram } from '../helpers/server-program.ts'

export type Texts = Readonly<Record<string, string>>

export interface Probe {
  readonly httpGet?: { readonly path: string; readonly port: string }
  readonly tcpSocket?: { readonly port: string }
}

export interface Container {
  readonly image: string
  readonly command: readonly string[]
  readonly args: readonly string[]
  readonly env?: readonly { name: string; value?: string; valueFrom?: object }[]
  readonly ports: readonly { name: string; containerPort: number }[]
  readonly workingDir: string
  readonly volumeMounts: readonly { name: string; mountPath: string }[]
  readonly startupProbe: Probe
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
}

export interface PodTemplate {
  readonly metadata: { readonly labels: Texts; readonly annotations: Texts }
  readonly spec: {
    readonly terminationGracePeriodSeconds: number
    readonly securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number }
    readonly initContainers?: readonly Container[]
    readonly containers: readonly [Container]
    readonly volumes?: readonly {
      readonly name: string
      readonly secret?: { readonly secretName: string; readonly defaultMode: number }
      readonly configMap?: { readonly name: string }
    }[]
  }
}

interface Bodies {
  StatefulSet: { spec: { serviceName: string; replicas: number; template: PodTemplate } }
  Service: {
    spec: {
      type?: string
      clusterIP?: string
      publishNotReadyAddresses?: boolean
      selector: Texts
      ports: readonly { port: number; targetPort?: string; nodePort?: number }[]
    }
  }
  PodDisruptionBudget: { spec: { selector: { matchLabels: Texts } } }
  Secret: { data: Texts }
  ConfigMap: { data: Texts }
}

export type Manifest<Kind extends keyof Bodies = keyof Bodies> = Bodies[Kind] & {
  readonly kind: Kind
  readonly metadata: { readonly name: string }
}

const HELM = findProgram('helm')
/** Reason to skip tests with Helm, or an empty text. */
export const HELM_MISSING = HELM === undefined ? ' (skipped: no helm here)' : ''
export const CHART = join(packageRoot, 'deploy/chart')
export const NAMESPACE = 'shop'

/**
 * @param values turn access control off unless they name it
 * @throws with Helm's output when it fails
 */
export function helm(
  words: readonly string[],
  values: object,
  { chart = CHART, env = process.env } = {},
): string {
  const all = [...words, chart, '--namespace', NAMESPACE, '--values', '-']
  const input = JSON.stringify({ accessControl: { enabled: false }, ...values })
  const ended = spawnSync(HELM!, all, { input, encoding: 'utf8', env })
  if (ended.status !== 0) throw ended.error ?? new Error(ended.stdout + ended.stderr)
  return ended.stdout
}

/** The objects of a release. */
export function render(values: object, release = 'agena'): Manifest[] {
  return parseAllDocuments(helm(['template', release], values)).map((document) => {
    if (document.errors.length > 0) throw new Error(document.errors.join('\n'))
    return document.toJS()
  })
}

export function ofKind<Kind extends keyof Bodies>(
  manifests: readonly Manifest[],
  kind: Kind,
): Manifest<Kind>[] {
  const found: unknown[] = manifests.filter((manifest) => manifest.kind === kind)
  return found as Manifest<Kind>[]
}

export function selects(selector: Texts, labels: Texts): boolean {
  return Object.entries(selector).every(([name, value]) => labels[name] === value)
}
