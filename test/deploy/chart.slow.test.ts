/** `helm lint` and `helm template`, also for the values that pods.slow.test.ts does not start. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { withVariables } from '../../net/namesrv/index.ts'
import { isWithin } from '../../net/remoting/address-ranges.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { CHART, type Container, HELM_MISSING, helm, ofKind, render, selects } from './helm.ts'

const ETCD = { urls: ['https://a:2379', 'https://b:2379'], caSecret: 'ca', certificateSecret: 'c' }
const BALANCED = { enabled: true, type: 'LoadBalancer', host: 'mq.example.com' }
const VALUES = {
  defaults: {},
  shards: { broker: { shards: 12 }, external: BALANCED, metrics: { enabled: false } },
  elected: { mode: 'elected', external: { enabled: true, host: '192.0.2.7' } },
  everything: {
    mode: 'elected',
    image: { repository: 'example.com/agena', tag: '1', pullSecrets: ['pull'] },
    broker: { replicas: 5, storage: { className: 'fast' } },
    etcd: { ...ETCD, userSecret: 'user' },
    accessControl: { enabled: true, existingSecret: 'users' },
    tls: { existingSecret: 'certificate', mutual: true },
    external: { ...BALANCED, loadBalancerSourceRanges: ['10.0.0.0/8'], annotations: { a: 'b' } },
    metrics: { podMonitor: { enabled: true, labels: { release: 'prometheus' } } },
    antiAffinity: 'required',
    tolerations: [{ operator: 'Exists' }],
  },
}

function containerOf(values: object, name: string): Container {
  const set = ofKind(render(values), 'StatefulSet').find(({ metadata }) => metadata.name === name)
  return set!.spec.template.spec.containers[0]
}

test('the chart has the version of the package', () => {
  const { version } = JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'))
  const chart = parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'))
  expect(chart).toMatchObject({ version, appVersion: version })
})

test('the images have numeric users, which runAsNonRoot needs', () => {
  const dockerfile = readFileSync(join(packageRoot, 'deploy/Dockerfile'), 'utf8')
  expect(dockerfile.match(/(?<=^USER ).*/gm)).toEqual(['100', '10911'])
})

describe.skipIf(HELM_MISSING !== '')(`the chart${HELM_MISSING}`, () => {
  test.each(Object.entries(VALUES))('passes helm lint and helm template: %s', (_, values) => {
    expect(helm(['lint', '--strict'], values)).toContain('0 chart(s) failed')
    const manifests = render(values)
    const templates = ofKind(manifests, 'StatefulSet').map(({ spec }) => spec.template)
    for (const { spec } of ofKind(manifests, 'Service')) {
      const selector = { ...spec.selector }
      delete selector['statefulset.kubernetes.io/pod-name']
      const selected = templates.filter(({ metadata }) => selects(selector, metadata.labels))
      expect(selected).toHaveLength(1)
      const names = selected[0]!.spec.containers[0].ports.map(({ name }) => name)
      expect(names).toEqual(
        expect.arrayContaining(spec.ports.flatMap((one) => one.targetPort ?? [])),
      )
    }
    const budgets = ofKind(manifests, 'PodDisruptionBudget')
    expect(budgets.map(({ spec }) => spec.selector.matchLabels)).toEqual(
      templates.map(({ metadata }) => metadata.labels),
    )
  })

  test("forwards gRPC calls, except for clients with the full name of the shards' Service", () => {
    const { env } = containerOf(VALUES.shards, 'agena-broker')
    expect(env).toContainEqual({ name: 'AGENA_GRPC_ROUTES', value: 'forwarded' })
    const value = expect.stringMatching(/^mq\.example\.com=.*;(agena\..*)=\1:8081$/)
    expect(env).toContainEqual({ name: 'AGENA_GRPC_ADVERTISED_ADDRESSES', value })
  })

  test('passes settings in the form that the server reads, and lets env replace a variable', () => {
    const settings = { maxMessageSize: 1_073_741_824, traceOn: false, deleteWhen: '04;16' }
    const own = { name: 'AGENA_BROKER_NAME', valueFrom: { secretKeyRef: { name: 'a', key: 'b' } } }
    const { args, env = [] } = containerOf({ broker: { settings, env: [own] } }, 'agena-broker')
    expect(args.slice(-3)).toEqual([
      '--set=deleteWhen=04;16',
      '--set=maxMessageSize=1073741824',
      '--set=traceOn=false',
    ])
    expect(env.filter(({ name }) => name === own.name)).toEqual([own])
  })

  test('gives name servers an existing etcd, and runs none of its own', () => {
    const values = { mode: 'elected', etcd: ETCD }
    expect(ofKind(render(values), 'StatefulSet')).toHaveLength(2)
    const { env = [], volumeMounts } = containerOf(values, 'agena-namesrv')
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]))
    const { options, warnings } = withVariables({}, { ...variables, AGENA_HEALTH_PORT: '' })
    expect(warnings).toEqual([])
    const [, ca, client] = volumeMounts.map(({ mountPath }) => mountPath)
    expect(options).toMatchObject({
      controllerEtcdUrls: ETCD.urls,
      controllerEtcdCaPath: `${ca}/ca.crt`,
      controllerEtcdCertPath: `${client}/tls.crt`,
      controllerEtcdKeyPath: `${client}/tls.key`,
      controllerGroup: 'shop.agena',
    })
  })

  test('advertises the load balancer of each broker', () => {
    const external = { ...BALANCED, brokerHosts: ['a.example.com', '192.0.2.7', '2001:db8::1'] }
    expect(ofKind(render({ mode: 'elected', external }), 'ConfigMap')[0]?.data).toEqual({
      'agena-broker-0': 'external=a.example.com:30911',
      'agena-broker-1': 'external=192.0.2.7:30921',
      'agena-broker-2': 'external=[2001:db8::1]:30931',
    })
  })

  test.each([
    [{ accessControl: { adminPassword: 'a', brokersPassword: 'b' } }, 'enforce'],
    [{ accessControl: { existingSecret: 'users' } }, 'enforce'],
    [{ accessControl: { enabled: false } }, 'off'],
    [{ accessControl: {}, broker: { settings: { accessControl: false } } }, 'off'],
  ])('gives all servers the access control of %j', (values, value) => {
    for (const name of ['agena-broker', 'agena-namesrv']) {
      const { args, env } = containerOf({ mode: 'elected', ...values }, name)
      expect(env).toContainEqual({ name: 'AGENA_ACCESS_CONTROL', value })
      expect(args).not.toContain('--set=accessControl=false')
    }
  })

  test('does not let the name servers of an upgraded release begin to enforce', () => {
    const values = { mode: 'elected', accessControl: { existingSecret: 'users' } }
    const words = ['template', 'agena', '--is-upgrade', '--show-only=templates/name-server.yaml']
    expect(helm(words, values)).toContain('AGENA_ACCESS_CONTROL, value: "report"')
  })

  test.each(['1st', 'mq.prod'])('gives the release %s valid names', (release) => {
    for (const { metadata } of render(VALUES.elected, release)) {
      expect(metadata.name).toMatch(/^[a-z][a-z0-9-]*$/)
    }
  })

  test.each([0, 20_260_101])('takes the image tag %i', (tag) => {
    expect(containerOf({ image: { tag } }, 'agena-broker').image).toBe(`agena:${tag}`)
  })

  test('routes forwarded ports to loopback, but not the clients behind a sidecar', () => {
    const { env = [] } = containerOf({}, 'agena-broker')
    const { value = '' } = env.find(({ name }) => name === 'AGENA_ADVERTISED_ADDRESSES')!
    const isLocal = (source: string) => isWithin(source, value.split('=', 1))
    expect(['127.0.0.1', '127.0.0.6'].filter(isLocal)).toEqual(['127.0.0.1'])
  })

  test.each([
    [{ external: { ...BALANCED, grpcPort: 30_911 } }, /ports must differ/],
    [{ mode: 'elected', broker: { settings: { minInSyncReplicas: 4 } } }, /exceeds/],
    [{ brokers: {} }, /brokers/],
    [{ mode: 'elected', broker: { replicas: 2 } }, /replicas/],
    [{ mode: 'elected', broker: { shards: 2 } }, /a replica group has no shards/],
    [{ broker: { settings: { 'tls.server.keyPassword': 'x' } } }, /is a secret/],
    [{ broker: { settings: { objectStoreSecretKey: 'x' } } }, /is a secret/],
    [{ broker: { settings: { listenPort: 10_000 } } }, /listenPort cannot be set/],
    [{ accessControl: { enabled: true, adminPassword: 'x' } }, /needs existingSecret/],
    [
      { accessControl: { enabled: false, existingSecret: 'users' } },
      /no effect with accessControl.enabled/,
    ],
    [{ accessControl: {} }, /set accessControl.existingSecret.*accessControl.enabled=false/],
    [{ tls: { mutual: true } }, /needs tls.existingSecret/],
    [{ mode: 'elected', etcd: { userSecret: 'user' } }, /need etcd.urls/],
    [{ external: { enabled: true } }, /external.host is missing/],
    [{ mode: 'elected', external: { ...BALANCED, brokerHosts: ['a'] } }, /one host for each/],
  ])('rejects %j', (values, reason) => {
    expect(() => render(values)).toThrow(reason)
  })
})
