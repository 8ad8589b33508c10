import { fileURLToPath } from 'node:url'
import { Producer } from '../../../../net/client/index.ts'
import { AgenaProcess } from '../../../helpers/agena-process.ts'
import { RunningStandalone } from '../../../helpers/running-standalone.ts'

const TOPIC = 'Counted'

const PEER = fileURLToPath(new URL('./consumer-peer.js', import.meta.url))
/** A message that is put off comes again after a second. */
const STORE = { delayLevels: '1s 1s 1s 1s 1s 1s 1s 1s' }

/** Step at which a consumer is killed: before its work, in it (the effect is made, but the listener
 *  has not returned), or after it (the key is done, but no offset is committed). */
export type KillStep = 'before' | 'in' | 'after'

/** Options of {@link consumeWithKill}. */
export interface KillOptions {
  readonly store: 'memory' | 'redis' | 'postgres' | 'mysql'
  readonly step: KillStep
  readonly env: Readonly<Record<string, string>>
}

/** Sends one message, kills the consumer that gets it at `step`, and lets another one finish. */
export async function consumeWithKill({ env, step, store }: KillOptions): Promise<void> {
  await using running = await RunningStandalone.start({ store: STORE })
  const nameServer = running.server.nameServerAddress
  await using producer = await Producer.start({ nameServers: [nameServer], group: 'senders' })
  await producer.send({ topic: TOPIC, body: 'one more' })
  await using killed = new AgenaProcess([nameServer, TOPIC, store, step], { module: PEER, env })
  await killed.printed(new RegExp(`^step ${step}$`, 'm'))
  await killed.stop('SIGKILL')
  await using next = new AgenaProcess([nameServer, TOPIC, store, 'never'], { module: PEER, env })
  await next.printed(/^result success$/m)
}
