import { GetGroupHistoryRequestHeader, GroupHistory } from '../../protocol/group-history.ts'
import type { HeaderInput } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { readAnswer } from '../instance/remote-failure.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import type { AdminClient } from './admin-client.ts'

/** The resets and the last filter of a group on a broker. @throws {ClientError} as any request */
export async function groupHistory(
  admin: AdminClient,
  broker: BrokerAddress,
  header: HeaderInput<typeof GetGroupHistoryRequestHeader>,
): Promise<GroupHistory> {
  const extFields = requestFields(GetGroupHistoryRequestHeader, header)
  const { body } = await admin.ask(broker, RequestCode.GET_GROUP_HISTORY, { extFields })
  return readAnswer(broker.address, () => decodeBody(GroupHistory, body))
}
