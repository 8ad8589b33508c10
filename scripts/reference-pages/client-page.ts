import type { ClientErrorCode } from '../../net/client/index.ts'
import { type Exported, readExports } from './exported-docs.ts'
import { partOf } from './exported-part.ts'

/** The exports of the package by section of the page. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  'All clients': ['ClientOptions', 'ClientTls', 'Logger', 'silentLogger', 'Closing'],
  Producers: [
    'Producer',
    'ProducerOptions',
    'SendOptions',
    'QueueSelector',
    'CompressType',
    'RequestOptions',
    'createReply',
    'QueryOptions',
  ],
  Transactions: [
    'TransactionProducer',
    'TransactionProducerOptions',
    'TransactionDecision',
    'TransactionResult',
  ],
  Consumers: ['ConsumerOptions', 'Filter', 'ConsumeFrom', 'MessageModel'],
  'Push consumers': [
    'PushConsumer',
    'PushConsumerOptions',
    'MessageListener',
    'ConsumeContext',
    'ConsumeResult',
    'ConsumeMode',
    'RequestMode',
  ],
  'Idempotent consumption': [
    'idempotent',
    'IdempotentOptions',
    'IdempotentListener',
    'IdempotenceKey',
    'IdempotenceStore',
    'memoryStore',
    'MemoryStoreOptions',
    'redisStore',
    'RedisStoreOptions',
    'RedisClient',
    'postgresStore',
    'PostgresStoreOptions',
    'PostgresPool',
    'PostgresClient',
    'mysqlStore',
    'MysqlStoreOptions',
    'MysqlPool',
    'MysqlConnection',
    'ClaimStore',
    'KeyClaim',
    'KeyState',
    'TransactionStore',
  ],
  'Lite pull consumers': [
    'LitePullConsumer',
    'LitePullConsumerOptions',
    'PollOptions',
    'SeekTarget',
  ],
  'Simple consumers': ['SimpleConsumer', 'SimpleConsumerOptions', 'ReceiveOptions'],
  'Lite topics': ['LiteOptions', 'LiteStart'],
  'Messages and results': [
    'Message',
    'SendableMessage',
    'ReceivedMessage',
    'copyMessage',
    'ReplyMessage',
    'MessageQueue',
    'SendResult',
    'BatchSendResult',
    'SendStatus',
  ],
  'Allocation of queues': [
    'allocateAveragely',
    'allocateByCircle',
    'allocateByConsistentHash',
    'allocateByConfig',
    'allocateByMachineRoom',
    'allocateNearby',
    'MachineRooms',
    'AllocateStrategy',
    'Division',
  ],
  Hooks: [
    'SendHook',
    'CheckForbiddenHook',
    'SendContext',
    'SendHookOutcome',
    'SendTrace',
    'ConsumeTrace',
    'SentMessage',
    'MessageKind',
    'ConsumeHook',
    'ConsumeHookContext',
    'ConsumeOutcome',
    'ConsumeReturn',
    'FilterHook',
  ],
  Statistics: ['ProducerStats', 'ConsumerStats', 'DurationStats'],
  Errors: ['ClientError', 'ClientErrorCode'],
}

/** Descriptions of types from the engine, whose comments are for the engine's developers. */
const ENGINE_TEXTS: ReadonlyMap<string, string> = new Map([
  ['Logger', 'Log of a client. Each method gets one line of text.'],
  ['silentLogger', 'Logger that discards everything.'],
  ['Closing', 'Every client has these members. `await using` closes it at the end of a block.'],
])

/** The codes that doc comments mean by "as any request". */
const REQUEST_ERRORS: readonly ClientErrorCode[] = [
  'CLIENT_NAME_SERVER_UNREACHABLE',
  'CLIENT_BROKER_NOT_FOUND',
  'CLIENT_BROKER_UNREACHABLE',
  'CLIENT_REQUEST_REFUSED',
  'CLIENT_RESPONSE_INVALID',
  'CLIENT_TIMEOUT',
  'CLIENT_CLOSED',
]

/** The text of docs/client-reference.md. */
export function clientPage(): string {
  const exports = readExports('net/client/index.ts', ['net/client', 'engine/base'])
  const placed = new Set(Object.values(SECTIONS).flat())
  const lost = [...exports.keys()].filter((name) => !placed.has(name))
  if (lost.length > 0) throw new Error(`client-page.ts has no section for ${lost.join(', ')}`)
  const all = new Map([...exports, ['Closing', inheritedMembers()]])
  for (const [name, text] of ENGINE_TEXTS) all.set(name, { ...all.get(name)!, text })
  const requestErrors = REQUEST_ERRORS.map((code) => `\`${code}\``).join(', ')
  const titles = Object.keys(SECTIONS)
  const sections = Object.entries(SECTIONS).map(([title, names]) => {
    return `## ${title}\n\n${names.map((name) => partOf(name, all)).join('\n\n')}`
  })
  return `# Client reference

Everything that \`import … from 'agena'\` gives. [Producer](producer.md) and
[Consumer](consumer.md) have programs to run.

${titles.map((title) => `- [${title}](#${title.toLowerCase().replaceAll(' ', '-')})`).join('\n')}

In the lists of errors, “as any request” means ${requestErrors}.

${sections.join('\n\n')}
`
}

/** The members of the class that all clients extend. */
export function inheritedMembers(): Exported {
  const lifecycle = readExports('engine/base/lifecycle.ts', ['engine/base']).get('Lifecycle')
  if (lifecycle === undefined) throw new Error('clients extend another class now')
  return lifecycle
}
