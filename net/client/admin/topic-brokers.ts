/** The route of a topic, and whom to ask about it. */
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { GetRouteInfoRequestHeader, TopicRouteData } from '../../protocol/topic-route.ts'
import { requestFields } from '../instance/request-content.ts'
import type { BrokerAddress } from '../instance/route-cache.ts'
import { ClientError } from '../message/client-error.ts'
import { type AdminCalls, isRefusal } from './admin-calls.ts'

/** @throws {ClientError} `CLIENT_TOPIC_NOT_FOUND`, and as any request */
export async function routeOf(calls: AdminCalls, topic: string): Promise<TopicRouteData> {
  const header = { topic, acceptStandardJsonOnly: true, registeredOnly: true }
  const extFields = requestFields(GetRouteInfoRequestHeader, header)
  const code = RequestCode.GET_ROUTEINFO_BY_TOPIC
  try {
    return await calls.nameServerBody(code, TopicRouteData, { extFields })
  } catch (error) {
    if (!isRefusal(error, ResponseCode.TOPIC_NOT_EXIST)) throw error
    throw new ClientError('CLIENT_TOPIC_NOT_FOUND', `no broker has the topic ${topic}`)
  }
}

/** A broker of each group that has the topic: its master, or else a replica. */
export async function brokersOfTopic(
  calls: AdminCalls,
  topic: string,
): Promise<readonly BrokerAddress[]> {
  const { brokerDatas } = await routeOf(calls, topic)
  return brokerDatas.flatMap(({ brokerAddrs, brokerName }) => {
    const [first] = [...brokerAddrs].sort(([left], [right]) => left - right)
    return first === undefined ? [] : [{ brokerName, brokerId: first[0], address: first[1] }]
  })
}
