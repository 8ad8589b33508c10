/** A load generator process: executes the calls of `agena bench run`, and ends with it. */
import process from 'node:process'
import { type CallMessage, RemoteCalls } from '../../../../engine/base/remote-calls.ts'
import { Generator } from './generator.ts'
import type { GeneratorCalls } from './generator-process.ts'

const generator = new Generator()
const calls = new RemoteCalls({
  send: (message) => process.send?.(message),
  otherCode: 'LOAD_PROCESS_ENDED',
})

calls.offer({
  invoke: (name, parameters) => Reflect.apply(generator[name], generator, parameters),
} satisfies GeneratorCalls)
process.on('message', (message: CallMessage) => calls.receive(message))
process.on('disconnect', () => process.exit())
