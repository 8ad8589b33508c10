/** Uses and closes a broker, and ends when its memory is collected. Needs `--expose-gc`. */
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { pullFields, RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'

async function closedBroker(): Promise<WeakRef<object>[]> {
  const running = await RunningStandalone.start()
  await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields('Tests'), Buffer.from('x'))
  await running.ask(RequestCode.PULL_MESSAGE, pullFields('Tests'))
  const { broker } = running.server
  const { store } = broker
  const memory = store.log.memory?.bytes.buffer
  await running[Symbol.asyncDispose]()
  return [broker, store, ...(memory ? [memory] : [])].map((one) => new WeakRef(one))
}

const references = await closedBroker()
await until(() => {
  globalThis.gc!()
  return references.every((one) => one.deref() === undefined)
})
