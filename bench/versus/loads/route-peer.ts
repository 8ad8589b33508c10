/** Asks a name server for the route of a topic, again and again. */
import { setTimeout as sleep } from 'node:timers/promises'
import { assert } from '../../../engine/base/assert.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../net/protocol/response-code.ts'
import { RemotingClient } from '../../../net/remoting/remoting-client.ts'
import { createRequest } from '../../../net/remoting/remoting-command.ts'
import type { Sample } from '../metrics.ts'
import type { WorkOf } from '../row.ts'
import type { Side } from '../sides/side.ts'
import type { LoadTimes } from './bench-command.ts'
import { answerAsPeer } from './child-report.ts'
import { measureLanes } from './lanes.ts'

export type RouteRequest = WorkOf<'routes'> & LoadTimes & Pick<Side, 'nameServer' | 'nameServerPid'>

const TIMEOUT_MS = 5000
const POLL_MS = 200
/** Every broker registers this topic when it starts. */
const extFields = new Map([['topic', 'TBW102']])

async function measure(request: RouteRequest): Promise<Sample> {
  const clients = Array.from({ length: request.connections }, () => new RemotingClient())
  const lanes = clients.flatMap((client) => Array.from({ length: request.inFlight }, () => client))
  const ask = (client: RemotingClient) => {
    const query = createRequest(RequestCode.GET_ROUTEINFO_BY_TOPIC, { extFields })
    return client.invoke(request.nameServer, query, TIMEOUT_MS)
  }
  // A broker that was paused has to register again. The process has a time limit.
  while ((await ask(clients[0]!)).code !== ResponseCode.SUCCESS) await sleep(POLL_MS)
  const laneOf = (client: RemotingClient) => async () => {
    assert((await ask(client)).code === ResponseCode.SUCCESS, 'the name server has the route')
    return 1
  }
  return measureLanes(lanes.map(laneOf), { ...request, pid: request.nameServerPid })
}

await answerAsPeer(measure)
