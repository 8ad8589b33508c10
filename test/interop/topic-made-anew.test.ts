/**
 * Java's consumers go on with the number that they hold, whatever their broker has behind it by
 * then. On Apache RocketMQ's own broker they miss what comes; here the broker sends them back.
 */
import { rename, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { storeLayout } from '../../engine/file/store-layout.ts'
import { Producer } from '../../net/client/index.ts'
import { freeBrokerPort, freePort } from '../../scripts/java/free-ports.ts'
import { backUpStore } from '../../workers/backup/backup.ts'
import { startAgena } from './agena-peers.ts'
import { describeAgenaAlone } from './lane.ts'
import { CONSUME_TIMEOUT_MS, contents, numbered, Suite } from './suite.ts'

const TIMEOUT_MS = 180_000

describeAgenaAlone('a Java consumer that runs on', () => {
  const ports = Promise.all([freePort(), freeBrokerPort()])
  const suite = new Suite('agena', {}, async (options) => {
    const [nameServer, broker] = await ports
    return startAgena({ ...options, ports: { nameServer, broker } })
  })

  /** Starts one that has read three messages of a topic with one queue. */
  async function startReader(topic: string): Promise<string> {
    await suite.createTopic(topic, 1)
    await suite.produce(topic, numbered('old', 3))
    const consumer = await suite.startConsumer({ topic, group: `G-${topic}` })
    await expectFrom(consumer, [...numbered('old', 3)])
    return consumer
  }

  async function expectFrom(
    consumer: string,
    messages: readonly { readonly body: string }[],
  ): Promise<void> {
    const wait = { count: messages.length, timeoutMs: CONSUME_TIMEOUT_MS, quietMs: 0 }
    const received = await suite.toolbox.awaitMessages(consumer, wait)
    expect(contents(received)).toEqual(contents(messages))
  }

  test.each([2, 7])(
    'gets all %i messages of a topic made again',
    async (count) => {
      const topic = `Again-${count}`
      const consumer = await startReader(topic)
      const { nameServer } = suite.cluster
      await suite.toolbox.admin(
        'deleteTopic',
        '-n',
        nameServer,
        '-c',
        'InteropCluster',
        '-t',
        topic,
      )
      await suite.createTopic(topic, 1)
      const messages = numbered('new', count)
      await suite.produce(topic, messages, 'batch')
      await expectFrom(consumer, [...numbered('old', 3), ...messages])
      await suite.toolbox.stopConsumer(consumer)
    },
    TIMEOUT_MS,
  )

  test(
    'gets all messages that reuse the offsets of lost ones after a restore',
    async () => {
      const consumer = await startReader('Restored')
      const { dataDirectory } = suite.cluster
      await backUpStore(storeLayout(dataDirectory), `${dataDirectory}-backup`)
      const before = [...numbered('old', 3), ...numbered('lost', 4)]
      await suite.produce('Restored', before.slice(3), 'batch')
      await expectFrom(consumer, before)
      await suite.cluster.stop()
      await rm(dataDirectory, { recursive: true })
      await rename(`${dataDirectory}-backup`, dataDirectory)
      // On other ports, the queue outgrows the consumer's offset before its next pull.
      const messages = numbered('new', 6).map(({ body }) => ({ body }))
      suite.cluster = await startAgena({ scratch: suite.scratch, dataDirectory })
      await using producer = await Producer.start({
        nameServers: [suite.cluster.nameServer],
        group: 'P-restored',
      })
      for (const { body } of messages) await producer.send({ topic: 'Restored', body })
      await producer.close()
      await suite.cluster.stop()
      await suite.reopen()
      await expectFrom(consumer, [...before, ...messages])
      await suite.toolbox.stopConsumer(consumer)
    },
    TIMEOUT_MS,
  )

  test(
    'gets all messages of an emptied store that has fewer than it had read',
    async () => {
      const consumer = await startReader('Emptied')
      await suite.cluster.stop()
      await rm(suite.cluster.dataDirectory, { recursive: true })
      await suite.reopen()
      await suite.createTopic('Emptied', 1)
      const messages = numbered('new', 2)
      await suite.produce('Emptied', messages, 'batch')
      await expectFrom(consumer, [...numbered('old', 3), ...messages])
      await suite.toolbox.stopConsumer(consumer)
    },
    TIMEOUT_MS,
  )
})
