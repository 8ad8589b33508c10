/** Goal: Agena's client and commands use the lite topics of RocketMQ's broker. */
import { testLiteClients } from '../../net/client/lite-scenarios.ts'
import { describeSide } from '../lane.ts'
import { Suite } from '../suite.ts'

describeSide('java', "lite topics with Agena's client", () => {
  const suite = new Suite('java', { enableLmq: 'true', enableMultiDispatch: 'true' })
  testLiteClients(() => ({ nameServer: suite.cluster.nameServer, brokers: [suite.cluster.broker] }))
})
