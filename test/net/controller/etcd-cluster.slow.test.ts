/** Controllers with three real members of etcd, authentication and mutual TLS. */
import { copyFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import type { NameServerOptions } from '../../../net/namesrv/index.ts'
import { Health, type HealthCheck } from '../../../net/protocol/health.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { EtcdCluster, type EtcdUser } from '../../helpers/etcd-cluster.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { until } from '../../helpers/until.ts'
import { LiveNameServer } from '../namesrv/live-name-server.ts'

const USER: EtcdUser = { name: 'agena', password: 'p@ss:/#;密码 %41', permission: 'READWRITE' }
const READER: EtcdUser = { name: 'reader', password: 'only-reads', permission: 'READ' }

async function secureCluster(tokens?: 'jwt'): Promise<EtcdCluster> {
  const etcd = await EtcdCluster.start(tokens)
  try {
    await etcd.addUser(USER)
    await etcd.enableAuth()
    return etcd
  } catch (error) {
    await etcd[Symbol.asyncDispose]()
    throw error
  }
}

function controllerOf(etcd: EtcdCluster, more: NameServerOptions = {}): Promise<LiveNameServer> {
  return LiveNameServer.start({
    controllerEtcdUrls: etcd.urls,
    controllerEtcdUser: USER.name,
    controllerEtcdPassword: USER.password,
    controllerEtcdCaPath: etcd.files.ca,
    controllerEtcdCertPath: etcd.files.cert,
    controllerEtcdKeyPath: etcd.files.key,
    ...more,
  })
}

/** Reads a new group, and writes it. Returns the error, or an empty text. */
async function addGroup(controller: LiveNameServer, brokerName: string): Promise<string> {
  const { code, remark } = await controller.ask(RequestCode.CONTROLLER_APPLY_BROKER_ID, {
    clusterName: 'cluster',
    brokerName,
    appliedBrokerId: '1',
    registerCheckCode: '127.0.0.1:10911;1',
  })
  return code === 0 ? '' : `${code}: ${remark}`
}

async function healthOf(controller: LiveNameServer): Promise<HealthCheck> {
  const { body } = await controller.ask(RequestCode.GET_HEALTH)
  return decodeBody(Health, body).checks.find(({ name }) => name === 'controller')!
}

function untilHealthy(controller: LiveNameServer): Promise<void> {
  return until(async () => (await healthOf(controller)).isHealthy)
}

describe.skipIf(ETCD_MISSING !== '')(`a controller with three etcd${ETCD_MISSING}`, () => {
  it('survives a frozen leader or a killed member, and is unhealthy with both', async () => {
    await using etcd = await secureCluster()
    const leader = await etcd.leaderUrl()
    const [second = '', third = ''] = etcd.urls.filter((url) => url !== leader)
    await using controller = await controllerOf(etcd, {
      controllerEtcdUrls: [leader, second, third],
    })
    const addGroups = async (prefix: string): Promise<void> => {
      await untilHealthy(controller)
      const names = Array.from({ length: 10 }, (_, index) => `${prefix}-${index}`)
      // Like a broker, it tries again: etcd may elect more than once.
      const add = (name: string) => until(async () => (await addGroup(controller, name)) === '')
      await Promise.all(names.map(add))
    }
    await addGroups('all')
    etcd.signal(leader, 'SIGSTOP')
    await addGroups('frozen')
    await etcd.kill(second)
    expect(await healthOf(controller)).toMatchObject({ isHealthy: false, needsRestart: false })
    expect(await addGroup(controller, 'no-quorum')).toContain(`${second}: connect ECONNREFUSED`)
    etcd.signal(leader, 'SIGCONT')
    await addGroups('killed')
    await etcd.start(second)
    await etcd.kill(third)
    await addGroups('restarted')
    const groups = { key: btoa('agena/'), range_end: btoa('agena0'), count_only: true }
    expect(await etcd.asRoot('kv/range', groups, leader)).toMatchObject({ count: '40' })
  })

  it('logs in when authentication is enabled, and again when its token is stale', async () => {
    await using etcd = await EtcdCluster.start('jwt')
    await using controller = await controllerOf(etcd)
    expect(await addGroup(controller, 'without-authentication')).toBe('')
    await etcd.addUser(USER)
    await etcd.enableAuth()
    expect(await addGroup(controller, 'enabled')).toBe('')
    await etcd.addUser(READER)
    expect(await addGroup(controller, 'users-changed')).toBe('')
    await delay(3_100)
    expect(await addGroup(controller, 'expired')).toBe('')
  })

  it('is unhealthy and tells why while it cannot write to etcd', async () => {
    await using etcd = await secureCluster()
    await etcd.addUser(READER)
    const named = await etcd.issuer.issue('named')
    const cases: readonly (readonly [NameServerOptions, RegExp])[] = [
      [{ controllerEtcdPassword: 'wrong-password' }, /invalid user ID or password/],
      [
        { controllerEtcdUser: undefined, controllerEtcdPassword: undefined },
        /controllerEtcdUser must be/,
      ],
      [{ controllerEtcdUser: READER.name, controllerEtcdPassword: READER.password }, /readwrite/],
      [{ controllerEtcdCaPath: undefined }, /self-signed|unable to verify/],
      [{ controllerEtcdCertPath: undefined, controllerEtcdKeyPath: undefined }, /unavailable/],
      [{ controllerEtcdUrls: [etcd.urls[0]!.replace('127.0.0.1', 'localhost')] }, /not match/],
    ]
    for (const [options, reason] of cases) {
      await using controller = await controllerOf(etcd, options)
      const { isHealthy, text } = await healthOf(controller)
      expect([isHealthy, text]).toEqual([false, expect.stringMatching(reason)])
      expect(text).not.toContain(options.controllerEtcdPassword ?? USER.password)
    }

    const files = { controllerEtcdCertPath: named.certPath, controllerEtcdKeyPath: named.keyPath }
    await using controller = await controllerOf(etcd, files)
    expect((await healthOf(controller)).text).toContain('must have no common name')
    copyFileSync(etcd.files.cert, named.certPath)
    copyFileSync(etcd.files.key, named.keyPath)
    await untilHealthy(controller)

    await etcd.asRoot('maintenance/alarm', {
      action: 'ACTIVATE',
      memberID: '1',
      alarm: 'NOSPACE',
    })
    expect((await healthOf(controller)).text).toContain('database space exceeded')
  })

  it('takes its credentials from flags, the environment or a URL', async () => {
    await using etcd = await secureCluster()
    const { ca, cert, key } = etcd.files
    const inUrl = etcd.urls[0]!.replace('//', `//agena:${encodeURIComponent(USER.password)}@`)
    const flags = [
      '--etcd-user',
      USER.name,
      '--etcd-ca',
      ca,
      '--etcd-cert',
      cert,
      '--etcd-key',
      key,
    ]
    const starts = [
      { words: [etcd.urls.join(), ...flags], env: { AGENA_ETCD_PASSWORD: USER.password } },
      { words: [inUrl], env: { AGENA_ETCD_CA: ca, AGENA_ETCD_CERT: cert, AGENA_ETCD_KEY: key } },
    ]
    for (const { words, env } of starts) {
      await using server = new AgenaProcess(['namesrv', '-p', '0', '--controller', ...words], {
        env,
      })
      const { namesrv = '' } = await server.ready()
      await using health = new AgenaProcess(['health', '-n', namesrv, '--json'])
      expect(await health.ended).toMatchObject({
        exitCode: 0,
        stdout: expect.stringContaining('"elects masters"'),
      })
    }
  })
})
