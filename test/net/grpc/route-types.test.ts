/** Goal: a route lists only message types that its client knows. Otherwise, it is rejected. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { newName, RunningStandalone } from '../../helpers/running-standalone.ts'
import { createTopic } from './broker-setup.ts'
import { GrpcClient } from './grpc-client.ts'

const PLAIN = ['NORMAL', 'FIFO', 'DELAY', 'TRANSACTION']

let broker: RunningStandalone

beforeAll(async () => {
  broker = await RunningStandalone.start()
})

afterAll(() => broker[Symbol.asyncDispose]())

test.each<[string, string, string, string[]]>([
  ['JAVA', '5.0.7', 'new', PLAIN],
  ['JAVA', '5.1.0', 'PRIORITY', []],
  ['JAVA', '5.2.0', 'new', [...PLAIN, 'PRIORITY']],
  ['JAVA', '5.10.0', 'PRIORITY', ['PRIORITY']],
  ['JAVA', '5.2.2', 'UNSPECIFIED', []],
  ['PYTHON', '5.1.2', 'PRIORITY', ['PRIORITY']],
  ['HTTP', '1.0.8', 'new', [...PLAIN, 'PRIORITY']],
  ['DOTNET', '5.1.0', 'new', PLAIN],
  ['DOTNET', '5.2.0.0', 'PRIORITY', []],
  ['DOTNET', '5.2.1', 'new', [...PLAIN, 'PRIORITY']],
  ['JAVA', 'unknown', 'new', PLAIN],
  ['RUBY', '9.0.0', 'new', PLAIN],
  ['RUBY', '9.0.0', 'PRIORITY', ['PRIORITY']],
])('%s %s gets for a %s topic the types %j', async (language, version, type, types) => {
  using client = new GrpcClient(broker.server.grpcAddress)
  const name = type === 'new' ? newName() : await createTopic(broker, type)
  const query = { topic: { name }, endpoints: client.endpoints }
  const headers = { 'x-mq-language': language, 'x-mq-client-version': version }
  const { messageQueues } = await client.ask('QueryRoute', query, headers)
  expect(messageQueues[0].acceptMessageTypes).toEqual(types)
})
