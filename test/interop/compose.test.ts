/**
 * The cluster of deploy/compose.yaml, with unchanged Java clients on both sides of its port
 * mappings. The tests build on each other.
 */
import { execFile } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { missingJavaTools } from '../../scripts/java/java-toolchain.ts'
import { packageRoot } from '../../scripts/package-root.ts'
import { NAMESPACES_MISSING } from '../crash/trials/trial-network.ts'
import { AgenaProcess, runAgena } from '../helpers/agena-process.ts'
import { ETCD_MISSING } from '../helpers/etcd-server.ts'
import { ComposeNetwork } from './compose-network.ts'
import { JavaToolbox } from './java-toolbox.ts'
import { makeScratch, type Scratch } from './lane.ts'
import { CONSUME_TIMEOUT_MS } from './suite.ts'

type Place = 'inside' | 'outside'

const run = promisify(execFile)
const JAVA_MISSING = (await missingJavaTools()).length > 0 ? ' (skipped: no Java or Maven)' : ''
const MISSING = NAMESPACES_MISSING || ETCD_MISSING || JAVA_MISSING
const PLACES: readonly Place[] = ['inside', 'outside']
const PATIENT = { timeout: 60_000, interval: 500 }
const NODES = [1, 2, 3]
const TOPIC = 'Orders'
const GRPC_CLIENT = fileURLToPath(new URL('../deploy/grpc-peer.js', import.meta.url))
/** Arguments: the client's module, a topic and endpoints. */
const PRINT_GRPC_ROUTES = `
  const [, module, topic, ...endpoints] = process.argv
  const { GrpcClient } = await import(module)
  const routes = await Promise.all(endpoints.map((one) => new GrpcClient(one).route(topic, 'JAVA')))
  const masters = routes.map(({ messageQueues }) => messageQueues[0].broker.endpoints.addresses)
  process.stdout.write(JSON.stringify(masters), () => process.exit())`

describe.skipIf(MISSING !== '')(`the Compose file in network namespaces${MISSING}`, () => {
  let scratch: Scratch
  let compose: ComposeNetwork
  let nameServers: Record<Place, string>
  const java = {} as Record<Place, JavaToolbox>
  const sent: string[] = []

  beforeAll(async () => {
    scratch = await makeScratch('compose')
    compose = new ComposeNetwork(scratch.path)
    const outside = [9876, 9886, 9896].map((port) => `${compose.gateway}:${port}`).join(';')
    nameServers = { inside: NODES.map((node) => `namesrv-${node}:9876`).join(';'), outside }
    await compose.up()
    for (const place of PLACES) {
      const folder = join(scratch.path, `java-${place}`)
      java[place] = await JavaToolbox.start(folder, {}, compose.under(place))
    }
  })
  beforeEach(({ onTestFailed }) => onTestFailed(() => void process.stderr.write(compose.logs)))
  afterAll(async () => {
    for (const toolbox of Object.values(java)) await toolbox[Symbol.asyncDispose]()
    await compose?.[Symbol.asyncDispose]()
    await scratch[Symbol.asyncDispose]()
  })

  const agena = (place: Place, ...words: readonly string[]) => {
    const names = place === 'inside' ? 'namesrv:9876' : nameServers.outside
    return runAgena([...words, '-n', names], { under: compose.under(place) })
  }

  /** The addresses of the topic's brokers by id, as Java's admin tool gets them. */
  async function route(place: Place, nameServer = nameServers[place]) {
    const { stdout } = await java[place].admin('topicRoute', '-n', nameServer, '-t', TOPIC)
    const found = stdout.matchAll(/"?(\d)"?:\s*"([\w.-]+:\d+)"/g)
    return new Map([...found].map(([, id, address]) => [Number(id), address]))
  }

  /** Sends a message from each side. Resolves with the offset message id of the last. */
  async function sendFromBoth(label: string, servers = nameServers): Promise<string> {
    let id = ''
    for (const place of PLACES) {
      const body = `${label} 订单 from ${place}`
      const request = { group: 'shop', topic: TOPIC, mode: 'sync', messages: [{ body }] } as const
      const send = async () => {
        const result = await java[place].produce({ ...request, nameServer: servers[place] })
        id = result.sent?.[0]?.offsetMsgId ?? ''
        return result.sent?.[0]?.status ?? result.failure?.message
      }
      await expect.poll(send, PATIENT).toBe('SEND_OK')
      sent.push(body)
    }
    return id
  }

  async function expectBothToConsume(group: string, servers = nameServers): Promise<void> {
    const consume = async (place: Place): Promise<void> => {
      const request = { nameServer: servers[place], topic: TOPIC, expression: '*' }
      const started = await java[place].startConsumer({ ...request, group: `${group}-${place}` })
      const wait = { count: sent.length, timeoutMs: CONSUME_TIMEOUT_MS, quietMs: 0 }
      const bodies = async () => {
        const received = await java[place].awaitMessages(started.consumer ?? '', wait)
        return new Set(received.map(({ body }) => body))
      }
      await expect.poll(bodies, PATIENT).toEqual(new Set(sent))
      await java[place].stopConsumer(started.consumer ?? '')
    }
    await Promise.all(PLACES.map(consume))
  }

  test('each side gets its own addresses, and sends and consumes', async () => {
    const id = await sendFromBoth('first')
    const addresses = async (place: Place) => new Set((await route(place)).values())
    const names = NODES.map((node) => `broker-${node}:10911`)
    await expect.poll(() => addresses('inside'), PATIENT).toEqual(new Set(names))
    const published = [10911, 10921, 10931].map((port) => `${compose.gateway}:${port}`)
    await expect.poll(() => addresses('outside'), PATIENT).toEqual(new Set(published))
    await expectBothToConsume('billing')
    const found = await agena('outside', 'admin', 'queryMsgById', '-t', TOPIC, '-i', id, '--json')
    expect(found.stdout, found.stderr).toContain(id)
  })

  test('every broker registers with every address of the DNS name', async () => {
    const { stdout } = await agena('inside', 'health', '--json')
    for (const node of NODES) {
      expect(stdout).toContain(`namesrv/${compose.hostOf(`namesrv-${node}`)}:9876`)
      expect((await route('inside', `namesrv-${node}:9876`)).size).toBe(NODES.length)
    }
  })

  test('the console responds at its published port', async () => {
    const script = 'console.log(await (await fetch(process.argv[1])).text())'
    const url = `http://${compose.gateway}:8082/api/about`
    const [program, ...words] = [...compose.under('outside'), process.execPath]
    const { stdout } = await run(program, [...words, '--input-type=module', '-e', script, url])
    expect(JSON.parse(stdout)).toMatchObject({ nameServers: 'namesrv:9876', isReadOnly: true })
  })

  test('each published gRPC port leads to the published ports of all replicas', async () => {
    const client = new URL('../net/grpc/grpc-client.js', import.meta.url).href
    const ports = [8081, 8091, 8101]
    const endpoints = ports.map((port) => `${compose.gateway}:${port}`)
    const [program, ...words] = [...compose.under('outside'), process.execPath]
    const script = ['--input-type=module', '-e', PRINT_GRPC_ROUTES, client, TOPIC, ...endpoints]
    const printed = async () => JSON.parse((await run(program, [...words, ...script])).stdout)
    const addresses = ports.map((port) => ({ host: compose.gateway, port }))
    const sorted = async () =>
      (await printed()).map((one: typeof addresses) => one.toSorted((a, b) => a.port - b.port))
    await expect.poll(sorted, PATIENT).toEqual(ports.map(() => addresses))
  })

  test('both sides continue after the loss of the node with the master', async () => {
    const lost = /\d/.exec((await route('inside')).get(0) ?? '')?.[0]
    await compose.stop(['etcd', 'namesrv', 'broker'].map((kind) => `${kind}-${lost}`))
    await sendFromBoth('second')
    await expectBothToConsume('audit')
    const list = await agena('inside', 'admin', 'topicList')
    expect(list.stdout, list.stderr).toContain(TOPIC)
  })

  test('the client network selects the address on a single port', async () => {
    await compose.stop(['console'])
    const [own, { gateway }] = [compose.hostOf('console'), compose]
    const settings = [
      'mappedFileSizeCommitLog=1048576',
      'maxIndexNum=4000',
      'accessControl=off',
      'brokerIP1=only-known-elsewhere.invalid',
      `advertisedAddresses=${gateway}/32=${gateway}:20911;10.77.0.0/16=${own}:10911`,
    ].flatMap((setting) => ['--set', setting])
    const server = compose.run('console', ['standalone', '--host', '0.0.0.0', ...settings])
    await server.ready()
    expect(server.stderr).toContain(`(brokerIP1), so message ids contain ${own}`)
    await compose.publish([`${gateway}:19876:${own}:9876`, `${gateway}:20911:${own}:10911`])
    const servers = { inside: `${own}:9876`, outside: `${gateway}:19876` }
    sent.length = 0
    await sendFromBoth('third', servers)
    await expectBothToConsume('single', servers)
    expect((await route('outside', servers.outside)).get(0)).toBe(`${gateway}:20911`)
    expect((await route('inside', servers.inside)).get(0)).toBe(`${own}:10911`)
  })

  test("the image's command works behind ports that are mapped after its start", async () => {
    await compose.stop(['console'])
    const [own, { gateway }] = [compose.hostOf('console'), compose]
    const dockerfile = readFileSync(join(packageRoot, 'deploy/Dockerfile'), 'utf8')
    const container = { under: compose.under('console'), cwd: scratch.path }
    const env = {
      AGENA_ACCESS_CONTROL: 'off',
      AGENA_LISTENERS: 'external:9877',
      AGENA_MAPPED_FILE_SIZE_COMMIT_LOG: '1048576',
      AGENA_MAX_INDEX_NUM: '4000',
    }
    const command = JSON.parse(/^CMD (.*)$/m.exec(dockerfile)![1]!)
    await using server = new AgenaProcess(command, { ...container, env })
    await server.ready()
    // Below the ports of outgoing connections.
    const port = randomInt(21_000, 30_000)
    const [nameServer, broker] = [`${gateway}:${port}`, `${gateway}:${port + 7}`]
    await compose.publish([`${nameServer}:${own}:9877`, `${broker}:${own}:10911`])

    const host = { under: compose.under('outside'), env: { HOME: scratch.path } }
    const grpc = await runAgena([broker, 'Letters', 'post', 'hi'], { ...host, module: GRPC_CLIENT })
    expect(grpc.stdout, grpc.stderr).toBe('done')

    const update = ['admin', 'updateBrokerConfig', '-b', '127.0.0.1:10911']
    const setting = ['-k', 'advertisedAddresses', '-v', `external=${broker}`]
    expect(await runAgena([...update, ...setting], container)).toMatchObject({ exitCode: 0 })
    const servers = { inside: `${own}:9876`, outside: nameServer }
    sent.length = 0
    await sendFromBoth('fourth', servers)
    await expectBothToConsume('mapped', servers)
    expect((await route('outside', nameServer)).get(0)).toBe(broker)
  })
})
