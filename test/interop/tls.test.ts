/** Encrypted connections: Java's clients with Agena's servers, and Agena's clients with Java's. */
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { describeError } from '../../engine/base/errors.ts'
import { Producer, silentLogger } from '../../net/client/index.ts'
import { Issuer } from '../helpers/certificates.ts'
import { startAgena } from './agena-peers.ts'
import type { Cluster } from './cluster.ts'
import { startJavaBroker } from './java-peers.ts'
import { JavaToolbox, PATIENT_CLIENTS } from './java-toolbox.ts'
import { describeWithJava, makeScratch, type Scratch } from './lane.ts'
import { CONSUME_TIMEOUT_MS, contents, long, numbered } from './suite.ts'

describeWithJava("Java's clients with certificates", () => {
  let issuer: Issuer
  let scratch: Scratch
  let cluster: Cluster
  let toolbox: JavaToolbox

  beforeAll(async () => {
    issuer = await Issuer.make()
    scratch = await makeScratch('tls')
    await mkdir(join(scratch.path, 'peer'))
    const server = await issuer.issue('broker')
    const client = await issuer.issue('client')
    const ofClients = {
      'tls.client.authServer': 'true',
      'tls.client.trustCertPath': issuer.caPath,
      'tls.client.certPath': client.certPath,
      'tls.client.keyPath': client.keyPath,
    }
    const peer = startAgena({
      scratch: join(scratch.path, 'peer'),
      settings: {
        ...ofClients,
        'tls.server.mode': 'enforcing',
        'tls.server.certPath': server.certPath,
        'tls.server.keyPath': server.keyPath,
        'tls.server.trustCertPath': issuer.caPath,
        'tls.server.need.client.auth': 'require',
      },
    })
    const ofJava = { ...PATIENT_CLIENTS, 'tls.enable': 'true', 'tls.test.mode.enable': 'false' }
    toolbox = await JavaToolbox.start(join(scratch.path, 'toolbox'), { ...ofClients, ...ofJava })
    cluster = await peer
  })
  afterAll(async () => {
    await toolbox[Symbol.asyncDispose]()
    await cluster.kill()
    await scratch[Symbol.asyncDispose]()
    await issuer[Symbol.asyncDispose]()
  })

  test('send and consume', async () => {
    const { nameServer, broker } = cluster
    const made = await toolbox.admin('updateTopic', '-n', nameServer, '-b', broker, '-t', 'Sealed')
    expect(made.stdout).toContain('success')
    const messages = [...numbered('letter', 30), ...long('letter', 10)]
    const request = { nameServer, group: 'writers', topic: 'Sealed', mode: 'sync' } as const
    const { sent, failure } = await toolbox.produce({ ...request, messages })
    expect(failure).toBeUndefined()
    expect(sent).toHaveLength(messages.length)
    const { consumer = '' } = await toolbox.startConsumer({
      nameServer,
      group: 'readers',
      topic: 'Sealed',
      expression: '*',
    })
    const wait = { count: messages.length, timeoutMs: CONSUME_TIMEOUT_MS, quietMs: 0 }
    const received = await toolbox.awaitMessages(consumer, wait)
    expect(contents(received)).toEqual(contents(messages))
  })

  test('are refused without TLS', async () => {
    const nameServers = [cluster.nameServer]
    await using producer = await Producer.start({
      nameServers,
      group: 'open',
      logger: silentLogger,
    })
    await expect(producer.send({ topic: 'Sealed', body: 'open' })).rejects.toThrow(/no name server/)
  })
})

describeWithJava("Agena's client with TLS", () => {
  test('sends to a broker of RocketMQ, whose certificate nobody has issued', async () => {
    await using scratch = await makeScratch('java')
    const broker = await startJavaBroker({ acceptsTls: true, scratch: scratch.path })
    try {
      const limits = { requestTimeoutMs: 30_000, sendTimeoutMs: 30_000 }
      const common = { nameServers: [broker.nameServer], group: 'sealed', ...limits }
      const tls = { rejectUnauthorized: false }
      await using producer = await Producer.start({ ...common, tls })
      expect((await producer.send({ topic: 'Letters', body: 'hello' })).status).toBe('SEND_OK')
      await using careful = await Producer.start({ ...common, tls: true, logger: silentLogger })
      const refusal = careful.send({ topic: 'Letters', body: 'hello' }).catch(describeError)
      expect(await refusal).toMatch(/self.signed/)
    } finally {
      await broker.kill()
    }
  })
})
