/**
 * Goal: a call without its arguments may fail, but raises nothing that its caller cannot catch.
 * Method: every published method of a fresh object, amid traffic. The runner fails on such errors.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, expect, test } from 'vitest'
import { AdminClient } from '../../../net/client/admin/index.ts'
import {
  LitePullConsumer,
  Producer,
  PushConsumer,
  SimpleConsumer,
  silentLogger,
  TransactionProducer,
} from '../../../net/client/index.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { openReader, openStore } from '../../../workers/index.ts'
import { newName, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const REPORT = readFileSync(join(packageRoot, 'scripts/api-report.txt'), 'utf8')
/** Time for work that a call has left behind. */
const AFTERMATH_MS = 30
const MESSAGE = { topic: 'T', body: 'order' }

const running = await RunningStandalone.start()
afterAll(() => running[Symbol.asyncDispose]())
const options = { nameServers: [running.server.nameServerAddress], logger: silentLogger }
const send = (to = running, topic = 'T') =>
  to.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from('order'))
const reading = () => ({ ...options, group: newName('readers'), subscriptions: { T: '*' } })

function methodsOf(name: string): string[] {
  const [, head = '', body = ''] =
    new RegExp(`class ${name} (.*)\\n((?: .*\\n)*)`).exec(REPORT) ?? []
  const parent = /extends (\w+)/.exec(head)?.[1]
  const own = body.match(/(?<=^ {2})(?!constructor)\w+(?=[(<])/gm) ?? []
  return [...new Set([...own, ...(parent === undefined ? [] : methodsOf(parent))])]
}

type Call = (object: object, work?: () => Promise<unknown>) => Promise<void>

const ofServer =
  (partOf: (server: RunningStandalone['server']) => object) => async (call: Call) => {
    await using own = await RunningStandalone.start()
    await call(partOf(own.server), () => send(own, newName('new')))
  }

const SUBJECTS: Record<string, (call: Call) => Promise<void>> = {
  async Producer(call) {
    await using producer = await Producer.start({ ...options, group: 'writers' })
    await call(producer, () => producer.send(MESSAGE))
  },
  async TransactionProducer(call) {
    await using producer = await TransactionProducer.start({
      ...options,
      group: 'payers',
      checkTransaction: () => 'commit',
    })
    await call(producer, () => producer.sendInTransaction(MESSAGE, async () => undefined))
  },
  async PushConsumer(call) {
    await using consumer = await PushConsumer.start({
      ...reading(),
      onMessage: async () => 'success',
    })
    await call(consumer)
  },
  async LitePullConsumer(call) {
    await using consumer = await LitePullConsumer.start(reading())
    await call(consumer)
  },
  async SimpleConsumer(call) {
    await using consumer = await SimpleConsumer.start(reading())
    await call(consumer)
  },
  async LogStore(call) {
    using folder = temporaryFolder('arguments')
    await using store = await openStore(folder.path, { size: 'small' })
    await call(store, async () => store.append(MESSAGE))
  },
  async LogReader(call) {
    using folder = temporaryFolder('arguments')
    await using store = await openStore(folder.path, { size: 'small' })
    await using reader = await openReader(folder.path)
    await call(reader, async () => store.append(MESSAGE))
  },
  Standalone: ofServer((server) => server),
  Broker: ofServer((server) => server.broker),
  NameServer: ofServer((server) => server.nameServer),
}

function callOf(method: string): Call {
  return async (object, work = () => send()) => {
    await work()
    const call = async () => Reflect.get(object, method).call(object)
    const before = Promise.allSettled([work()])
    void Promise.allSettled([call()])
    await Promise.allSettled([before, work()])
    await sleep(AFTERMATH_MS)
    if (!['close', 'destroy'].includes(method)) await work()
  }
}

test.each(
  Object.keys(SUBJECTS).flatMap((name) => methodsOf(name).map((method) => [name, method] as const)),
)('%s.%s()', async (name, method) => {
  await expect(SUBJECTS[name]!(callOf(method))).resolves.toBeUndefined()
})

test('the methods of the admin client', async () => {
  await using admin = new AdminClient(options)
  const calls = Object.values(admin).flatMap((part) =>
    methodsOf(part.constructor.name).map((method) => () => callOf(method)(part)),
  )
  expect(calls.length).toBeGreaterThan(50)
  for (const call of calls) await call()
})

test('destroy() has a reason of its own', async () => {
  expect(methodsOf('Producer')).toContain('destroy')
  const producer = await Producer.start({ ...options, group: 'writers' })
  await producer.destroy()
  expect(await producer.closed).toEqual(new Error('destroyed'))
})
