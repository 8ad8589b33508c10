/**
 * Goal: Apache's clients keep FIFO order together through one address, while a shard restarts.
 * Method: HAProxy in front of two shards. The languages take turns with the steps of each order.
 */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeShardPorts } from '../../../scripts/java/free-ports.ts'
import { Issuer } from '../../helpers/certificates.ts'
import { startHttp2Proxy } from '../../helpers/http2-proxy.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { CLUSTER, RunningShards } from '../../net/cli/shards/running-shards.ts'
import { describeWithJava } from '../lane.ts'
import { languages, obstacleOf, startClientProcess } from './client-programs.ts'
import { Driver, GrpcProducer } from './driver.ts'

const topic = 'Orders'
const ORDERS = Array.from({ length: 24 }, (_, at) => `order-${at}`)
const PATIENT = { timeout: 120_000, interval: 200 }
const canRun = findProgram('haproxy') !== undefined && !languages.some(obstacleOf)

describeWithJava('through one address', () => {
  test.runIf(canRun)(
    'all clients keep FIFO order while a shard restarts',
    async () => {
      using folder = temporaryFolder('one-address')
      await using issuer = await Issuer.make()
      const { certPath, keyPath } = await issuer.issue('proxy', { alternative: 'DNS:localhost' })
      const { broker, grpc } = await freeShardPorts(2)
      const ports = ['--broker-port', String(broker), '--set', `grpcServerPort=${grpc}`]
      await using shards = await RunningShards.start(folder.path, 2, ...ports)
      await shards.admin('updateTopic', ...CLUSTER, '-t', topic, '-a', '+message.type=FIFO')
      await shards.admin('updateSubGroup', ...CLUSTER, '-g', 'G', '-o', 'true')
      const targets = [grpc, grpc + 10].map((port) => `127.0.0.1:${port}`)
      await using proxy = await startHttp2Proxy('haproxy', targets, [certPath, keyPath])
      const endpoints = `localhost:${proxy.port}`
      const connection = { endpoints, tls: true, requestTimeoutMs: 30_000, topics: [topic] }
      const starts = languages.map(async (language) => {
        const driver = new Driver(
          await startClientProcess(language, join(folder.path, language), issuer.caPath),
        )
        onTestFinished(() => driver.kill())
        const client = driver.newClient(() => 'UNKNOWN')
        await client('startProducer', connection)
        return { driver, producer: new GrpcProducer(client) }
      })
      const clients = await Promise.all(starts)

      const steps: string[] = []
      const sendRound = async () => {
        for (const { producer } of clients) {
          const body = String(steps.length)
          steps.push(body)
          const send = (messageGroup: string) =>
            expect.poll(() => producer.send({ topic, body, messageGroup }), PATIENT).toBeDefined()
          await Promise.all(ORDERS.map(send))
        }
      }
      await sendRound()
      await shards.whileDown(1, sendRound)
      await sendRound()

      // With a backlog, an order in two queues cannot arrive in sequence by chance.
      const consumed = ORDERS.map((): string[] => [])
      const consumers = clients.map(({ driver }) => {
        const client = driver.newClient(({ body, messageGroup }) => {
          const bodies = consumed[ORDERS.indexOf(messageGroup!)]!
          // A send that has failed may be stored, too.
          if (bodies.at(-1) !== body) bodies.push(body)
          return 'SUCCESS'
        })
        return client('startPushConsumer', {
          ...connection,
          group: 'G',
          expression: '*',
          isSql: false,
        })
      })
      await Promise.all(consumers)
      await expect
        .poll(() => consumed.every(({ length }) => length >= steps.length), PATIENT)
        .toBe(true)
      expect(consumed).toEqual(ORDERS.map(() => steps))
    },
    600_000,
  )
})
