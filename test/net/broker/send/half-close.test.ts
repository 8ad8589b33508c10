/** Goal: a producer that ends its side of the connection after a send still gets the response. */
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { fileAccess } from '../../../../engine/file/file-access.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { encodeFrame } from '../../../../net/remoting/command-codec.ts'
import { DrivenBroker } from '../../../helpers/driven-broker.ts'
import { requestOf } from '../../../helpers/request-of.ts'
import { sendFields } from '../../../helpers/running-standalone.ts'
import { until } from '../../../helpers/until.ts'
import { RawPeer } from '../../remoting/raw-peer.ts'

const { GET_BROKER_CONFIG, SEND_MESSAGE_V2 } = RequestCode
const store = { flush: 'sync', syncFlushTimeoutMs: 60_000 } as const

test.each(fileAccess() === 'portable' ? [false] : [false, true])(
  'a send before the end is answered after its flush (network thread: %s)',
  async (hasThread) => {
    const options = { store, waitTimeInSendQueueMs: 60_000 }
    await using broker = await DrivenBroker.start(options, { hasThread })
    const send = [SEND_MESSAGE_V2, sendFields('T'), Buffer.from('x')] as const
    await broker.ask(...send)
    broker.store.isFlushStuck = true
    const peer = await RawPeer.connect(broker.server.port)
    peer.socket.end(encodeFrame(requestOf(...send)))
    await until(() => broker.store.log.writtenOffset > broker.store.flushedOffset)
    // The end has arrived before this response.
    await broker.ask(GET_BROKER_CONFIG, {})
    await setImmediate()
    broker.store.flush()
    await peer.whenClosed()
    expect(peer.commands).toMatchObject([{ code: ResponseCode.SUCCESS }])
  },
)
