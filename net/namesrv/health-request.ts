import { describeError } from '../../engine/base/errors.ts'
import { performance, systemClock } from '../../engine/base/real-timers.ts'
import { AGENA_VERSION } from '../../engine/base/version.ts'
import {
  ForgetMissingBrokersRequestHeader,
  IncompleteGroups,
  parseExpectedGroup,
  SEEN_BROKERS,
  UNKNOWN_BROKER,
} from '../protocol/expected-brokers.ts'
import { decodeHeader } from '../protocol/header-table.ts'
import {
  certificateChecks,
  connectionChecks,
  type ExpectedGroup,
  failing,
  Health,
  type HealthCheck,
  NO_DETAILS,
  passing,
} from '../protocol/health.ts'
import { encodeBody } from '../protocol/json-shape.ts'
import { RequestCode } from '../protocol/request-code.ts'
import { ResponseCode } from '../protocol/response-code.ts'
import { Departures } from '../protocol/topic-layout.ts'
import { createRequest, createResponse } from '../remoting/remoting-command.ts'
import type { NameServerContext, NameServerHandler } from './name-server-context.ts'

const TELL_BROKERS_MS = 1_000

/** GET_HEALTH. */
export const getHealth: NameServerHandler = async (context, request) => {
  const { checkEtcd, settings } = context
  const checks = localChecks(context)
  if (checkEtcd !== undefined) checks.push(await controllerCheck(checkEtcd))
  const { hasOwnBrokers } = settings.current
  const body = encodeBody(Health, {
    ...NO_DETAILS,
    version: AGENA_VERSION,
    checks,
    expected: expectedGroups(context),
    readOnlyBrokers: readOnlyBrokers(context),
    hasOwnBrokers,
  })
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

export function readOnlyBrokers({ table }: NameServerContext): string[] {
  const masters = table.groups().filter(({ hasMaster }) => hasMaster)
  return table.topics.readOnlyAmong(masters.map(({ brokerName }) => brokerName))
}

export function expectedGroups({ seen, settings }: NameServerContext): ExpectedGroup[] {
  const listed = settings.current.expectedBrokers.flatMap(
    (entry) => parseExpectedGroup(entry) ?? [],
  )
  return listed.length > 0 ? listed : seen.groups
}

/** The JSON of {@link IncompleteGroups}. */
export function incompleteGroups(context: NameServerContext): string {
  const { seen, table } = context
  const shards = table.groups().flatMap(({ master }) => master?.shardSet?.shards ?? [])
  const shardNames = new Set(shards.map(({ brokerName }) => brokerName))
  const groups = expectedGroups(context).flatMap(({ brokerName, count }) => {
    const group = table.group(brokerName)
    if (group?.hasMaster === true && group.size >= count) return []
    const hasRunningShard = shardNames.has(brokerName)
    return { brokerName, clusterName: seen.clusterOf(brokerName), hasRunningShard }
  })
  return encodeBody(IncompleteGroups, groups).toString()
}

/** The JSON of {@link Departures}. */
export function departures({ forgottenMasters, masterLeftMs, seen }: NameServerContext): string {
  const nowMs = performance.now()
  const absentMs = new Map([...masterLeftMs].map(([name, ms]) => [name, Math.floor(nowMs - ms)]))
  return encodeBody(Departures, {
    absentMs,
    forgotten: [...seen.forgotten, ...forgottenMasters],
  }).toString()
}

/** FORGET_MISSING_BROKERS: those of one name were removed on purpose. */
export const forgetMissingBrokers: NameServerHandler = async (context, request) => {
  const { seen, seenKeepers, table } = context
  const { brokerName } = decodeHeader(ForgetMissingBrokersRequestHeader, request.extFields)
  const isKnown = seen.groups.some((group) => group.brokerName === brokerName)
  const group = table.group(brokerName)
  seen.forget(brokerName, group?.size ?? 0, systemClock())
  if (group === undefined) context.masterLeftMs.delete(brokerName)
  else if (!group.hasMaster) context.forgottenMasters.add(brokerName)
  const { text } = seen
  const tell = () =>
    createRequest(RequestCode.FORGET_MISSING_BROKERS, {
      extFields: new Map([[SEEN_BROKERS, text]]),
    })
  // A broker that misses this gets the list with its next registration.
  await Promise.allSettled(
    [...seenKeepers].map(async (keeper) => keeper.invoke(tell(), TELL_BROKERS_MS)),
  )
  const extFields = new Map(isKnown ? [] : [[UNKNOWN_BROKER, 'true']])
  return createResponse(request, ResponseCode.SUCCESS, { extFields })
}

/** The checks that need no request to etcd. */
export function localChecks({ isReady, ports, tls }: NameServerContext): HealthCheck[] {
  return [routesCheck(isReady()), ...certificateChecks(tls.expiry()), ...connectionChecks(ports)]
}

function routesCheck(isReady: boolean): HealthCheck {
  if (isReady) return passing('routes', 'serves routes')
  const text = 'waits for brokers before it serves routes (waitSecondsForService)'
  return failing('routes', 'ROUTES_NOT_READY', text)
}

/** Without etcd, the name server still serves routes. */
export async function controllerCheck(checkEtcd: () => Promise<void>): Promise<HealthCheck> {
  try {
    await checkEtcd()
    return passing('controller', 'elects masters')
  } catch (error) {
    const text = `cannot elect masters: ${describeError(error)}`
    return failing('controller', 'ETCD_UNAVAILABLE', text)
  }
}
