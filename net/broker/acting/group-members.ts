import {
  BrokerMemberGroupBody,
  GetBrokerMemberGroupRequestHeader,
} from '../../protocol/cluster-info.ts'
import { encodeHeaderFields } from '../../protocol/header-table.ts'
import { decodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import type { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { ServerList } from '../../remoting/server-list.ts'
import type { BrokerConfig } from '../options/broker-options.ts'

const TIMEOUT_MS = 3_000

export interface GroupMembersParts {
  readonly config: Pick<BrokerConfig, 'clusterName' | 'brokerName'>
  readonly nameServers: ServerList
  readonly client: Pick<RemotingClient, 'invoke'>
}

/**
 * The live brokers of this broker's group, as all name servers together know them: addresses by
 * broker id (GET_BROKER_MEMBER_GROUP, 901). Undefined when no name server answers.
 */
export async function groupMembers(
  parts: GroupMembersParts,
): Promise<ReadonlyMap<number, string> | undefined> {
  const addresses = await parts.nameServers.resolve()
  const answers = await Promise.allSettled(addresses.map((address) => membersAt(address, parts)))
  const known = answers.filter((answer) => answer.status === 'fulfilled')
  if (known.length === 0) return undefined
  return new Map(known.flatMap(({ value }) => [...value]))
}

async function membersAt(
  nameServer: string,
  { config, client }: GroupMembersParts,
): Promise<ReadonlyMap<number, string>> {
  const { clusterName, brokerName } = config
  const extFields = encodeHeaderFields(GetBrokerMemberGroupRequestHeader, {
    clusterName,
    brokerName,
  })
  const request = createRequest(RequestCode.GET_BROKER_MEMBER_GROUP, { extFields })
  const { code, remark, body } = await client.invoke(nameServer, request, TIMEOUT_MS)
  if (code !== ResponseCode.SUCCESS) throw new Error(remark ?? `code ${code}`)
  return decodeBody(BrokerMemberGroupBody, body).brokerMemberGroup?.brokerAddrs ?? new Map()
}
