/** The gRPC thread: TLS, HTTP/2 and protobuf take no time from the broker's event loop. */
import { Socket } from 'node:net'
import { parentPort } from 'node:worker_threads'
import { assert, unreachable } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { duplicateDescriptor } from '../../../engine/file/posix.ts'
import { MessagingService } from '../messaging-service.ts'
import { BrokerLink } from './broker-link.ts'
import { MessageBatch } from './message-batch.ts'
import type { FromGrpcThread, ToGrpcThread } from './thread-messages.ts'

assert(parentPort !== null, 'this module runs in a thread')
const port = parentPort
const batch = new MessageBatch<FromGrpcThread>(port)
const broker = new BrokerLink(batch)
let service: MessagingService | undefined

port.on('message', (messages: readonly ToGrpcThread[]) => {
  for (const message of messages) receive(message)
})

function receive(message: ToGrpcThread): void {
  switch (message.kind) {
    case 'result':
      return broker.resolve(message.id, message.result)
    case 'failure':
      return broker.reject(message.id, message.status)
    case 'check':
      return broker.listenerOf(message.peer)?.onCheck?.(message.check)
    case 'evict':
      return broker.listenerOf(message.peer)?.onEvicted?.()
    case 'accept':
      return adopt(message.descriptor)
    case 'configure':
      service ??= new MessagingService(broker, message.settings)
      service.settings = message.settings
      return
    case 'stop':
      return void stop()
    default:
      return unreachable(message)
  }
}

function adopt(descriptor: number): void {
  assert(service !== undefined, 'the settings come before the first connection')
  try {
    service.accept(new Socket({ fd: duplicateDescriptor(descriptor) }))
  } catch (error) {
    service.log.warn('accept', `a gRPC connection is rejected: ${describeError(error)}`)
  }
  batch.add({ kind: 'adopted', descriptor })
}

async function stop(): Promise<void> {
  await service?.close()
  port.close()
}
