/** Goal: a consumer counts its failed pulls, and logs why a broker has moved it. */
import { expect, test } from 'vitest'
import { silentLogger } from '../../../../engine/base/logger.ts'
import { PushConsumer, SimpleConsumer } from '../../../../net/client/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { RunningStandalone, sendFields } from '../../../helpers/running-standalone.ts'

const WAIT = { timeout: 20_000 }
const onMessage = async () => 'success' as const

function send(running: RunningStandalone) {
  return running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Orders'), Buffer.from('x'))
}

function optionsOf({ server }: RunningStandalone, group: string) {
  const nameServers = [server.nameServerAddress]
  return { nameServers, group, subscriptions: { Orders: '*' }, consumeFrom: 'first' as const }
}

test('counts failed pulls and pops', async () => {
  await using running = await RunningStandalone.start()
  await send(running)
  await using push = await PushConsumer.start({
    ...optionsOf(running, 'push'),
    onMessage,
  })
  await using simple = await SimpleConsumer.start(optionsOf(running, 'simple'))
  await expect.poll(() => push.stats().consumedCount, WAIT).toBe(1)
  await expect.poll(() => simple.receive(), WAIT).toHaveLength(1)
  const before = [push, simple].map((one) => one.stats().failedPullCount)
  await running.server.close()
  await expect.poll(() => push.stats().failedPullCount, WAIT).toBeGreaterThan(before[0]!)
  const afterReceive = () =>
    simple.receive({ timeoutMs: 100 }).then(() => simple.stats().failedPullCount)
  await expect.poll(afterReceive, WAIT).toBeGreaterThan(before[1]!)
})

test('logs a reset as one', async () => {
  await using running = await RunningStandalone.start()
  await send(running)
  const lines: string[] = []
  const logger = { ...silentLogger, warn: (line: string) => lines.push(line) }
  const options = { ...optionsOf(running, 'billing'), logger, onMessage }
  await using consumer = await PushConsumer.start(options)
  await expect.poll(() => consumer.stats().consumedCount, WAIT).toBe(1)
  const reset = { topic: 'Orders', group: 'billing', timestamp: 0, isForce: 'true' }
  await running.ask(RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, reset)
  await send(running)
  await expect.poll(() => lines.join(), WAIT).toContain('was reset, continuing at 0')
})
