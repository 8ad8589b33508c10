/**
 * Goal: a change of the chart's values is rolled out, or rejected before any object changes.
 * Method: Helm against Kubernetes' API server and controllers (conda-forge: kubernetes-server).
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { CORE, ControlPlane, KUBERNETES_MISSING, SETS } from '../deploy/control-plane.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

/** The chart of 0.2.0. */
const RELEASED = spawnSync('git', ['archive', 'c3507c2c', 'deploy/chart'], { cwd: packageRoot })
const USERS = { enabled: true, adminPassword: 'a', brokersPassword: 'b' }
const ELECTED = { mode: 'elected' }
const SECURED = { ...ELECTED, accessControl: USERS, tls: { existingSecret: 'first' } }
const EXTERNAL = { enabled: true, host: 'mq.example.com' }
const BALANCED = { ...EXTERNAL, type: 'LoadBalancer' }
/** The chart's external ports, among those that Kubernetes gives to no load balancer at random. */
const NODE_PORTS = { ...EXTERNAL, nameServerPort: 30_001, grpcPort: 30_002, brokerPort: 30_010 }

describe.skipIf(KUBERNETES_MISSING !== '')(`upgrades of the chart${KUBERNETES_MISSING}`, () => {
  let cluster: ControlPlane

  beforeAll(async () => {
    cluster = new ControlPlane()
    await cluster.start()
    for (const [name, ca] of Object.entries({ first: 'A', renewed: 'A', foreign: 'B' })) {
      const stringData = { 'tls.crt': name, 'tls.key': name, 'ca.crt': ca }
      await cluster.call('POST', `${CORE}/secrets`, { metadata: { name }, stringData })
    }
  })
  afterAll(() => cluster[Symbol.asyncDispose]())

  async function deploy(...given: Parameters<ControlPlane['apply']>): Promise<void> {
    cluster.apply(...given)
    await cluster.rollOut(given[0])
  }

  async function expectRejected(release: string, values: object, reason: RegExp): Promise<void> {
    const state = async () => [
      (await cluster.list(SETS, release)).map(({ spec }) => spec),
      await cluster.list(`${CORE}/services`, release),
      await cluster.list(`${CORE}/secrets`, release),
    ]
    const before = await state()
    expect(() => cluster.apply(release, values)).toThrow(reason)
    expect(await state()).toEqual(before)
  }

  test.for([
    ['standalone', { broker: { shards: 2 }, accessControl: USERS, external: BALANCED }],
    ['elected', { ...SECURED, external: BALANCED }],
  ] as const)('from the released chart: %s', async ([release, values], { skip }) => {
    skip(RELEASED.status !== 0, 'no history of git here')
    using folder = temporaryFolder('chart')
    execFileSync('tar', ['-x'], { cwd: folder.path, input: RELEASED.stdout })
    await deploy(release, values, { chart: join(folder.path, 'deploy/chart') })
    const accessControl = { ...USERS, brokersPassword: 'new' }
    await expectRejected(release, { ...values, accessControl }, /Changing a password/)
    await deploy(release, {}, { reusesValues: true })
    await deploy(release, values)
  })

  test.each(['1st', 'mq.prod', '9'.repeat(53)])('of the release %s', async (release) => {
    await deploy(release, { ...ELECTED, external: BALANCED })
    await deploy(release, { ...ELECTED, image: { tag: 20_260_101 } })
    expect(JSON.stringify(await cluster.list(`${CORE}/pods`, release))).toContain('agena:20260101')
  })

  test('rejects what would harm a group', async () => {
    await deploy('harm', SECURED)
    const changes: [object, RegExp][] = [
      [{ mode: 'standalone' }, /mode cannot change/],
      [{ broker: { name: 'other' } }, /brokerName cannot change from broker-a/],
      [{ broker: { settings: { mappedFileSizeCommitLog: 1_048_576 } } }, /from its default/],
      [{ broker: { env: [{ name: 'AGENA_BROKER_CLUSTER_NAME', value: 'x' }] } }, /ClusterName/],
      [{ broker: { settings: { flushDiskTyp: 'SYNC_FLUSH' } } }, /no setting flushDiskTyp/],
      [{ nameServer: { settings: { flushDiskType: 'SYNC_FLUSH' } } }, /no setting flushDiskType/],
      [{ broker: { storage: { size: '60Gi' } } }, /storage of harm-agena-broker/],
      [{ etcd: { storage: { className: 'fast' } } }, /storage of harm-agena-etcd/],
      [{ etcd: { urls: ['http://other:2379'] } }, /lose its state/],
      [{ clusterDomain: 'other.local' }, /lose its state/],
      [{ tls: {} }, /TLS cannot be turned on or off/],
      [{ tls: { ...SECURED.tls, mutual: true } }, /tls.mutual cannot change/],
      [{ tls: { existingSecret: 'foreign' } }, /do not trust the CA/],
      [{ tls: { existingSecret: 'missing' } }, /no Secret missing/],
      [{ accessControl: { enabled: false } }, /accessControl.enabled cannot change/],
      [{ accessControl: { ...USERS, adminPassword: 'new' } }, /Changing a password/],
      [{ accessControl: { enabled: true, existingSecret: 'harm-agena-users' } }, /would delete/],
      [{ podSecurityContext: { runAsUser: 1000 } }, /runAsUser cannot change/],
      [{ external: { ...EXTERNAL, brokerPort: 10_911 } }, /range of node ports/],
    ]
    for (const [change, reason] of changes) {
      await expectRejected('harm', { ...SECURED, ...change }, reason)
    }
  })

  test('rolls out the other changes of a group', async () => {
    const changes = [
      { etcd: { urls: ['http://a:2379', 'http://b:2379'] } },
      { broker: { replicas: 5, settings: { traceOn: false } }, nameServer: { replicas: 1 } },
      { external: NODE_PORTS, tls: { existingSecret: 'renewed', mode: 'permissive' } },
      { external: { ...NODE_PORTS, brokerPort: 30_013 }, metrics: { enabled: false } },
      { external: { ...BALANCED, loadBalancerSourceRanges: ['10.0.0.0/8'] }, broker: {} },
      { external: NODE_PORTS, etcd: { urls: ['http://b:2379', 'http://c:2379'] } },
      { external: {}, antiAffinity: 'required', nodeSelector: { a: 'b' }, dnsCacheSeconds: 0 },
      { broker: { settings: { accessControl: 'report' } } },
      { broker: {}, accessControl: { enabled: false } },
      { disruptionBudget: { maxUnavailable: 0 }, tolerations: [{ operator: 'Exists' }] },
    ]
    const values = { ...SECURED }
    for (const change of changes) await deploy('group', Object.assign(values, change))
    expect(await cluster.list(`${CORE}/pods`, 'group')).toHaveLength(4)
  })

  test('a single pod gains shards, TLS, users and a larger volume', async () => {
    const sized = (shards: number, size: string) => ({ broker: { shards, storage: { size } } })
    await deploy('one', sized(2, '1.5Gi'))
    await deploy('one', { ...SECURED, mode: 'standalone', ...sized(3, '1.5Gi') })
    await expectRejected('one', sized(2, '1.5Gi'), /cannot fall below 3/)
    await expectRejected('one', sized(3, '2Gi'), /--cascade=orphan/)
    await cluster.call('DELETE', `${SETS}/one-agena-broker?propagationPolicy=Orphan`)
    await expect.poll(() => cluster.list(SETS, 'one')).toEqual([])
    await deploy('one', sized(3, '2Gi'))
  })

  test('a skipped check is skipped for one upgrade', async () => {
    await deploy('skip', ELECTED)
    await expectRejected('skip', SECURED, /skipChecks={rolling@2}/)
    cluster.apply('skip', { ...SECURED, skipChecks: ['rolling@2'] })
    // The remedy in the error: deleted pods return with TLS, although none of them is ready.
    const secured = async () => {
      const pods = await cluster.list(`${CORE}/pods`, 'skip')
      return pods.filter(({ spec }) => JSON.stringify(spec).includes('AGENA_USE_TLS'))
    }
    await expect.poll(secured).toHaveLength(2)
    await cluster.call('DELETE', `${CORE}/pods?labelSelector=app.kubernetes.io/instance=skip`)
    await expect.poll(secured).toHaveLength(6)
    await cluster.rollOut('skip')
    await expectRejected('skip', { ...ELECTED, skipChecks: ['rolling@2'] }, /{rolling@3}/)
  })

  test('stops no broker beside one that is down, but repairs a stalled update', async () => {
    const changed = { ...ELECTED, broker: { settings: { traceOn: false } } }
    await deploy('down', ELECTED)
    await cluster.setReady('down-agena-broker-0', false)
    await expectRejected('down', changed, /down-agena-broker-0 is not ready/)
    cluster.apply('down', { ...ELECTED, disruptionBudget: { maxUnavailable: 0 } })
    await cluster.setReady('down-agena-broker-0', true)
    await cluster.setReady('down-agena-broker-2', false)
    await deploy('down', changed)
  })
})
