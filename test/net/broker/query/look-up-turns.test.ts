import { expect, test, vi } from 'vitest'
import { sleep } from '../../../../engine/base/real-timers.ts'
import { inTurn } from '../../../../net/broker/query/look-up-turns.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import type { Connection } from '../../../../net/remoting/connection.ts'
import { createRequest, type RemotingCommand } from '../../../../net/remoting/remoting-command.ts'

test('four look-ups wait at a time, and the end of any starts the next', async () => {
  const reads: PromiseWithResolvers<RemotingCommand>[] = []
  const handle = inTurn(() => {
    reads.push(Promise.withResolvers())
    return reads.at(-1)!.promise
  })
  const connection = { status: 'open' } as Connection
  const request = createRequest(RequestCode.VIEW_MESSAGE_BY_ID)
  const responses = Promise.allSettled(
    Array.from({ length: 5 }, async () => handle(request, connection)),
  )
  await expect.poll(() => reads.length).toBe(4)
  await sleep(250)
  expect(reads).toHaveLength(4)

  reads[1]!.reject(new Error('EIO'))
  await expect.poll(() => reads.length).toBe(5)
  for (const read of reads) read.resolve(request)
  const failures = (await responses).map(({ status }) => status === 'rejected')
  expect(failures).toEqual([false, true, false, false, false])
})

test('the look-ups of a stopped reader end with its connection, and read nothing', async () => {
  const lookUp = vi.fn<() => Promise<RemotingCommand>>()
  const handle = inTurn(lookUp)
  const connection = { status: 'open', unsentBytes: 2 ** 26 } as Connection
  const request = createRequest(RequestCode.VIEW_MESSAGE_BY_ID)
  const responses = Promise.all([1, 2].map(async () => handle(request, connection)))
  await sleep(50)
  Object.assign(connection, { status: 'closed', unsentBytes: 0 })
  expect(await responses).toEqual([undefined, undefined])
  expect(lookUp).not.toHaveBeenCalled()
})
