import { expect, test } from 'vitest'
import type { PolledMaster, ReplicatedTable } from '../../../../net/broker/base/table.ts'
import { TableJournal } from '../../../../net/broker/base/table-journal.ts'
import { Master } from '../../../../net/broker/replication/master.ts'
import { connectTables } from '../../../../net/broker/replication/table-source.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import type { RemotingClient } from '../../../../net/remoting/remoting-client.ts'
import {
  createRequest,
  createResponse,
  type RemotingCommand,
} from '../../../../net/remoting/remoting-command.ts'

const { SUCCESS, SYSTEM_ERROR, REQUEST_CODE_NOT_SUPPORTED } = ResponseCode
const UNKNOWN_TO_4: number[] = [RequestCode.SYNC_TABLES, RequestCode.GET_BROKER_HA_STATUS]

/** A table whose request gets this response code. */
function tableWith(code: number): ReplicatedTable {
  const request = createRequest(RequestCode.GET_ALL_DELAY_OFFSET, { body: Buffer.of(code) })
  const poll = async (master: PolledMaster) => (await master.ask(request)).body
  return { journal: new TableJournal(), poll } as ReplicatedTable
}

test('a table that the master does not support is skipped, but no other failure is', async () => {
  const invoke = async (_: string, request: RemotingCommand) => {
    const code = UNKNOWN_TO_4.includes(request.code)
      ? REQUEST_CODE_NOT_SUPPORTED
      : (request.body[0] ?? SUCCESS)
    return createResponse(request, code, { body: Buffer.from('{}') })
  }
  const master = new Master({ slaveOf: 'master:1', haMasterAddress: '' }, {
    invoke,
  } as unknown as RemotingClient)
  const store = { obstacle: undefined, flushedOffset: 0, log: {}, retention: {} } as never
  const source = await connectTables({ master, store, slaveId: 1, backlogBytes: () => 0 })
  const known = tableWith(SUCCESS)
  const { updates } = await source.fetch([tableWith(REQUEST_CODE_NOT_SUPPORTED), known])
  expect(updates.map(({ table }) => table)).toEqual([known])
  await expect(source.fetch([tableWith(SYSTEM_ERROR)])).rejects.toThrow('rejects request')
})
