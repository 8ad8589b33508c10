import { optional, required, subcommand } from '../subcommand.ts'
import { UnsupportedError } from '../unsupported-error.ts'
import { integer, NAMES, PATH, TOPIC, TRUE_OR_FALSE } from '../value-kinds.ts'

const OPTIONS = {
  clusters: optional('c', 'clusters', 'clusters for the queues', NAMES),
  brokers: optional('b', 'brokers', 'brokers for the queues', NAMES),
  topic: required('t', 'topic', 'name of the topic', TOPIC),
  path: optional('mf', 'mapFile', 'file with the mapping', PATH),
  isForced: optional('fr', 'forceReplace', 'whether to replace the mapping', TRUE_OR_FALSE),
} as const
const TARGETS = [['clusters', 'brokers']] as const
const javaFeature = 'static topics'

export const staticTopicCommands = [
  subcommand({
    name: 'updateStaticTopic',
    about: 'Not supported: use mqadmin to map a fixed number of queues to brokers.',
    options: {
      ...OPTIONS,
      queueCount: required('qn', 'totalQueueNum', 'number of queues', integer(1)),
    },
    oneOf: TARGETS,
    javaFeature,
    ask: refuse,
    text: () => [],
  }),
  subcommand({
    name: 'remappingStaticTopic',
    about: 'Not supported: use mqadmin to move the queues of a static topic.',
    options: OPTIONS,
    oneOf: TARGETS,
    javaFeature,
    ask: refuse,
    text: () => [],
  }),
]

function refuse(): Promise<never> {
  const message =
    'only brokers of Apache RocketMQ have static topics: map their queues with mqadmin'
  return Promise.reject(new UnsupportedError(message))
}
