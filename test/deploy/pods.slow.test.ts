/**
 * Goal: the commands, variables, files, probes and Services that the chart renders work together.
 * Method: they run in network namespaces, with clients inside and outside the cluster.
 */
import { readFileSync } from 'node:fs'
import { describe, expect, test, vi } from 'vitest'
import { NAMESPACES_MISSING } from '../crash/trials/trial-network.ts'
import { Issuer } from '../helpers/certificates.ts'
import { ETCD_MISSING } from '../helpers/etcd-server.ts'
import { HELM_MISSING, type Manifest } from './helm.ts'
import { NODE_NAME } from './pod-network.ts'
import { PATIENT, Release, USERS } from './release.ts'

// The last test starts 21 servers in six rounds.
vi.setConfig({ testTimeout: 300_000 })

const MISSING = HELM_MISSING || NAMESPACES_MISSING || ETCD_MISSING
const SMALL = { mappedFileSizeCommitLog: 1_048_576, maxIndexNum: 4000, maxHashSlotNum: 1000 }
/** Patience with a loaded machine. */
const UNHURRIED = { controllerHeartBeatTimeoutMills: 5000, haMaxTimeSlaveNotCatchup: 5000 }
const EXTERNAL = { enabled: true, host: NODE_NAME }

/** The Secret `certificate`, as cert-manager makes it. */
async function certificateOf(issuer: Issuer): Promise<Manifest<'Secret'>> {
  const alternative = `DNS:${NODE_NAME},DNS:agena-grpc`
  const { certPath, keyPath } = await issuer.issue('agena', { alternative })
  const paths = Object.entries({ 'tls.crt': certPath, 'tls.key': keyPath, 'ca.crt': issuer.caPath })
  const data = Object.fromEntries(paths.map(([key, path]) => [key, readFileSync(path, 'base64')]))
  return { kind: 'Secret', metadata: { name: 'certificate' }, data }
}

describe.skipIf(MISSING !== '')(`the chart in network namespaces${MISSING}`, () => {
  test('one broker with mutual TLS serves only clients with a certificate', async () => {
    await using issuer = await Issuer.make()
    const tls = { existingSecret: 'certificate', mutual: true }
    const trust = { AGENA_TLS_CA: issuer.caPath, AGENA_TLS_SERVER_NAME: NODE_NAME }
    const values = { broker: { settings: SMALL }, tls, external: EXTERNAL }
    await using release = new Release(values, [await certificateOf(issuer)], trust)
    const { network } = release
    await network.start(network.pods)
    await network.ready()
    const { certPath, keyPath } = await issuer.issue('billing')
    const env = { AGENA_TLS_CERT: certPath, AGENA_TLS_KEY: keyPath }
    const produce = ['produce', '-t', 'Orders']
    await release.run('outside', produce, { env, input: 'hello' })
    await expect(release.run('outside', produce, { input: 'no' })).rejects.toThrow(
      /CLIENT_NAME_SERVER_UNREACHABLE/,
    )
    const consume = ['consume', '-t', 'Orders', '--from', 'first', '--count', '1']
    expect(await release.run('inside', consume, { env })).toContain('hello')
  })

  test('shards keep their messages and users when their pod gets a new address', async () => {
    const broker = { shards: 2, settings: SMALL }
    await using release = new Release({ broker, accessControl: USERS, external: EXTERNAL })
    const { network } = release
    await network.start(network.pods)
    await network.ready()
    await release.prepare()
    await release.send('first')
    const anonymous = release.run('outside', ['produce', '-t', 'Orders'], { input: 'no' })
    await expect(anonymous).rejects.toThrow(/is not signed/)
    expect(await network.scrape(network.pods[0]!)).toMatch(/"broker-a-0".*"broker-a-1"/s)

    expect(await network.stop(network.pods)).toEqual([0])
    await network.start(network.pods)
    await network.ready()
    await release.send('second')
    await release.expectAllMessages()
  })

  test('an elected group survives the loss of a node, and a rolling update', async () => {
    await using issuer = await Issuer.make()
    const values = {
      mode: 'elected',
      broker: { settings: { ...SMALL, ...UNHURRIED } },
      accessControl: USERS,
      tls: { existingSecret: 'certificate' },
      external: EXTERNAL,
    }
    const trust = { AGENA_TLS_CA: issuer.caPath, AGENA_TLS_SERVER_NAME: NODE_NAME }
    await using release = new Release(values, [await certificateOf(issuer)], trust)
    const { network } = release
    // Kubernetes starts them in any order. In this one, each waits for the next.
    for (const component of ['broker', 'namesrv', 'etcd']) {
      const pods = release.pods(component)
      await network.start(pods)
      await expect.poll(() => pods.every(({ log }) => log !== ''), PATIENT).toBe(true)
    }
    await network.ready()
    await release.prepare()
    await release.send('first', 'agena-grpc:8081')

    const route = await release.admin('topicRoute -t Orders')
    const [, master = '', node = ''] = /"?0"?:\s*"(agena-broker(-\d))/.exec(route)!
    // A scrape has the last snapshot, which can be older than the send.
    const scrape = () => network.scrape(release.pods(master)[0]!)
    await expect.poll(scrape, PATIENT).toContain('topic="Orders"')
    const ofNameServer = () => network.scrape(release.pods('namesrv-0')[0]!)
    await expect.poll(ofNameServer, PATIENT).toContain('agena_controller_etcd_up')
    await network.lose(release.pods(node))
    await release.send('second', 'agena-grpc:8081')
    release.pods(`etcd${node}`)[0]!.loseVolume()
    await network.start(release.pods(node))
    await network.ready()
    await release.expectAllRegistered()

    // An upgrade of the release updates all three StatefulSets at the same time.
    for (const pods of ['-2', '-1', '-0'].map((suffix) => release.pods(suffix))) {
      await network.stop(pods)
      await network.start(pods)
      await network.ready()
    }
    await release.send('third', 'agena-grpc:8081')
    await release.expectAllMessages()
  })
})
