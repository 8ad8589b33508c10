/** A run that cannot begin says what to change. One that ends early reports its finished rounds. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type RunResults, readRunResults } from '../../../../net/cli/bench/results.ts'
import { ClusterInfo } from '../../../../net/protocol/cluster-info.ts'
import { encodeBody } from '../../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { createResponse, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'
import { AgenaProcess, runAgena } from '../../../helpers/agena-process.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { FakePeer } from '../../../helpers/fake-cluster.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { FakeBroker } from '../load/fake-broker.ts'

const TIMEOUT_MS = 180_000
const RUN = ['bench', 'run', '--out=run', '--warmup=0s', '--generators=1']
/** More rounds than any test waits for. */
const LONG = [...RUN, '--rounds=100']
const PACED = ['--only=latency', '--rate=50', '--duration=500ms', '--mix=minimal']
const succeed = (request: RemotingCommand) => createResponse(request, 0)

/** The results in `folder`, which must hold nothing else, and must be marked as incomplete. */
function incompleteResultsIn(folder: string): RunResults {
  const names = readdirSync(folder).filter((name) => name !== 'load.yaml')
  expect(names.sort()).toEqual(['run.html', 'run.json'])
  expect(readFileSync(join(folder, 'run.html'), 'utf8')).toContain('<h1>Incomplete benchmark')
  return readRunResults(join(folder, 'run.json'))
}

function clusterOf(master: string | undefined): Buffer {
  const brokerAddrs = new Map(master === undefined ? [] : [[0, master]])
  const data = { brokerAddrs, brokerName: 'fake', cluster: 'c', enableActingMaster: false }
  const brokerAddrTable = new Map([['fake', { ...data, zoneName: undefined }]])
  return encodeBody(ClusterInfo, { brokerAddrTable, clusterAddrTable: new Map() })
}

describe('a run that ends early', { timeout: TIMEOUT_MS }, () => {
  test('at a failover keeps its rounds, and deletes its topic on the new master', async () => {
    using folder = temporaryFolder()
    await using old = await FakeBroker.start()
    await using next = await FakeBroker.start()
    next.peer.on(RequestCode.DELETE_TOPIC_IN_BROKER, succeed)
    next.peer.on(RequestCode.DELETE_SUBSCRIPTIONGROUP, succeed)
    const masters = [old.address, undefined, next.address]
    const nameServer = new FakePeer('name server')
      .on(RequestCode.DELETE_TOPIC_IN_NAMESRV, succeed)
      .on(RequestCode.GET_BROKER_CLUSTER_INFO, (request) => {
        return createResponse(request, 0, { body: clusterOf(masters.shift()) })
      })
    await nameServer.listen()
    await using _stop = { [Symbol.asyncDispose]: () => nameServer.stop() }
    const words = [...LONG, ...PACED, '-n', nameServer.address]
    await using run = new AgenaProcess(words, { cwd: folder.path, waitMs: TIMEOUT_MS })
    await run.printed(/round 2 of 100: /)
    old.sendCode = () => ResponseCode.SERVICE_NOT_AVAILABLE
    const { exitCode, stdout, stderr } = await run.ended
    expect(stderr).toMatch(/with code 14: as the test wants it \(LOAD_REFUSED\)\n$/)
    expect(stdout).toContain('The run ended early')
    expect(exitCode).toBe(1)
    const { scenarios, failure } = incompleteResultsIn(folder.path)
    const { length } = scenarios[0]!.rounds
    expect(length).toBeGreaterThanOrEqual(2)
    const during = `end to end at 50 msg/s, round ${length + 1} of 100`
    expect(failure).toMatchObject({ code: 'LOAD_REFUSED', during })
    expect(next.peer.requestsOf(RequestCode.DELETE_TOPIC_IN_BROKER)).toHaveLength(1)
    expect(next.peer.requestsOf(RequestCode.DELETE_SUBSCRIPTIONGROUP)).toHaveLength(1)
  })

  test('without its broker keeps the rounds of a workload, with their rejections', async () => {
    using folder = temporaryFolder()
    await using broker = await FakeBroker.start()
    broker.sendCode = () => ResponseCode.SYSTEM_BUSY
    const shape = { topics: 1, partitionsPerTopic: 1, messageSize: 100, producerRate: 50 }
    const file = JSON.stringify({ ...shape, testDurationMinutes: 2 })
    writeFileSync(join(folder.path, 'load.yaml'), file)
    const words = [...LONG, '--workload=load.yaml', '-b', broker.address]
    await using run = new AgenaProcess(words, { cwd: folder.path, waitMs: TIMEOUT_MS })
    const sendCount = () => broker.peer.requestsOf(RequestCode.SEND_MESSAGE_V2).length
    await expect.poll(sendCount, { timeout: TIMEOUT_MS }).toBeGreaterThan(1)
    const finishedCount = run.stderr.match(/ of 100: /g)?.length ?? 0
    await run.printed(new RegExp(`round ${finishedCount + 2} of 100: `))
    await broker.peer.stop()
    // A signal ends the wait for the broker.
    await run.printed(/waiting up to 20 s to delete the topics/)
    const { stderr } = await run.stop('SIGTERM')
    expect(stderr).toMatch(/the topics AgenaBench-\w+\* may remain/)
    const { scenarios, failure } = incompleteResultsIn(folder.path)
    expect(scenarios[0]!.rounds.some(({ rejectedCount }) => rejectedCount > 0)).toBe(true)
    expect(failure?.code).toMatch(/^REMOTING_CONNECT/)
  })

  test('by Ctrl+C keeps the steps of its sweep', async () => {
    using folder = temporaryFolder()
    const words = [...LONG, '--only=sweep', '--duration=100ms']
    await using run = new AgenaProcess(words, { cwd: folder.path, waitMs: TIMEOUT_MS })
    await run.printed(/sweep at .*: /)
    expect((await run.stop('SIGINT')).exitCode).toBe(130)
    const { sweep, failure, warnings } = incompleteResultsIn(folder.path)
    expect(sweep?.steps.length).toBeGreaterThan(0)
    expect(failure?.code).toBe('LOAD_INTERRUPTED')
    expect(warnings[0]).toContain('Steps of 0.05 s can overstate')
  })
})

describe('against a cluster with mutual TLS and access control', { timeout: TIMEOUT_MS }, () => {
  const folder = temporaryFolder()
  let issuer: Issuer
  let server: AgenaProcess
  let namesrv: string
  let valid: Record<string, string>

  beforeAll(async () => {
    issuer = await Issuer.make()
    const { certPath, keyPath } = await issuer.issue('broker')
    const settings = {
      ...{ 'tls.server.mode': 'enforcing', 'tls.server.need.client.auth': 'require' },
      ...{ 'tls.server.certPath': certPath, 'tls.server.keyPath': keyPath },
      ...{ 'tls.client.certPath': certPath, 'tls.client.keyPath': keyPath },
      ...{ 'tls.server.trustCertPath': issuer.caPath, 'tls.client.trustCertPath': issuer.caPath },
      ...{ accessControl: 'enforce', mappedFileSizeCommitLog: 8 << 20 },
      initAuthenticationUser: '{"username":"root","password":"secret"}',
    }
    const words = Object.entries(settings).map(([name, value]) => `--set=${name}=${value}`)
    const ports = ['--namesrv-port=0', '--broker-port=0', '--console-port=0']
    const data = `--data=${join(folder.path, 'store')}`
    server = new AgenaProcess(['standalone', data, ...ports, ...words], { waitMs: TIMEOUT_MS })
    namesrv = (await server.ready())['namesrv']!
    valid = {
      ...{ AGENA_TLS_CA: issuer.caPath, AGENA_TLS_SERVER_NAME: 'broker' },
      ...{ AGENA_TLS_CERT: certPath, AGENA_TLS_KEY: keyPath },
      ...{ AGENA_ACCESS_KEY: 'root', AGENA_SECRET_KEY: 'secret' },
    }
  }, TIMEOUT_MS)

  afterAll(async () => {
    await server[Symbol.asyncDispose]()
    await issuer[Symbol.asyncDispose]()
    folder[Symbol.dispose]()
  })

  async function failureOf(words: string[], env: Record<string, string>): Promise<string> {
    const { exitCode, stderr } = await runAgena([...words, '-n', namesrv], {
      cwd: folder.path,
      env,
    })
    expect(exitCode).toBe(1)
    expect(readdirSync(folder.path)).toEqual(['store'])
    // No warning comes before it.
    expect(stderr).toMatch(/^agena: .*\n$/)
    return stderr
  }

  test.each([
    [RUN, /_TLS/, 'if it requires TLS, set AGENA_TLS_CA'],
    [['bench', 'send'], /_TLS/, 'if it requires TLS, set AGENA_TLS_CA'],
    [['admin', 'topicList'], /_TLS/, 'if it requires TLS, set AGENA_TLS_CA'],
    [RUN, /_TLS_CA/, 'set AGENA_TLS_CA to its CA'],
    [RUN, /_SERVER_NAME/, 'set AGENA_TLS_SERVER_NAME'],
    [RUN, /_TLS_(CERT|KEY)/, 'if it requires mutual TLS, set AGENA_TLS_CERT'],
    [RUN, /(ACCESS|SECRET)_KEY/, 'to a valid user and its password'],
  ])('%j without the variables %s names them', async (words, missing, advice) => {
    const env = Object.fromEntries(Object.entries(valid).filter(([name]) => !missing.test(name)))
    expect(await failureOf(words, env)).toContain(advice)
  })

  test('a wrong password is named', async () => {
    expect(await failureOf(RUN, { ...valid, AGENA_SECRET_KEY: 'wrong' })).toMatch(
      /rejects the user .* signature .* a valid user and its password \(LOAD_REFUSED\)/,
    )
  })

  test('a user without permissions is told which is missing, and of no leftovers', async () => {
    const user = ['-c', 'DefaultCluster', '-u', 'guest', '-p', 'word', '-t', 'Normal']
    await runAgena(['admin', 'createUser', '-n', namesrv, ...user], { env: valid })
    const env = { ...valid, AGENA_ACCESS_KEY: 'guest', AGENA_SECRET_KEY: 'word' }
    expect(await failureOf([...RUN, '--quiet'], env)).toMatch(
      /guest may not Get to Topic:AgenaBench.* a user with this permission/,
    )
  })

  test.each([
    [RUN, '1GiB'],
    [['bench', 'send'], '5MiB'],
  ])("%j with bodies of %s names the broker's limit", async (words, size) => {
    expect(await failureOf([...words, '--size', size], valid)).toContain(
      "the broker's maxMessageSize is 4194304 bytes (LOAD_PAYLOAD_INVALID)",
    )
  })
})

test('TLS to a server without it is named', { timeout: TIMEOUT_MS }, async () => {
  using folder = temporaryFolder()
  await using broker = await FakeBroker.start()
  const options = { cwd: folder.path, env: { AGENA_TLS: 'true' } }
  const { stderr } = await runAgena([...RUN, '-b', broker.address], options)
  expect(stderr).toContain('if it does not use TLS, unset the variables AGENA_TLS*')
})
