/** Requests that create, show and delete consumer groups (AdminBrokerProcessor). */
import type { Logger } from '../../../engine/base/logger.ts'
import { GroupForbidden, UpdateGroupForbiddenRequestHeader } from '../../protocol/group-query.ts'
import { decodeHeader } from '../../protocol/header-table.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import {
  DeletedGroups,
  DeleteSubscriptionGroupRequestHeader,
  GetAllSubscriptionGroupRequestHeader,
  GetSubscriptionGroupConfigRequestHeader,
  SubscriptionGroupConfig,
  SubscriptionGroupList,
} from '../../protocol/subscription-group.ts'
import { createResponse, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { attributeChangesOf, changedAttributes } from '../base/attributes.ts'
import { BrokerError } from '../base/broker-error.ts'
import type { Capability } from '../base/capability.ts'
import { TableJournal } from '../base/table-journal.ts'
import { pageOf } from '../base/table-page.ts'
import { validateGroupName } from '../topics/topic-validator.ts'
import { GROUP_ATTRIBUTES } from './group-attributes.ts'
import { type GroupTableParts, groupTable } from './group-table.ts'
import type { SubscriptionGroups } from './subscription-groups.ts'

export interface SubscriptionRouteParts {
  readonly groups: SubscriptionGroups
  readonly offsets: { removeGroup(group: string): void }
  readonly stats: { forgetGroup(group: string): void }
  /** Deletes the retry topics that the offsets of a group name. @default it has none */
  readonly removeRetries?: (group: string) => Promise<unknown>
  /** Whether this broker is a shard. @default false */
  readonly isShard?: boolean
  /** @default silent */
  readonly logger?: Logger
}

export function subscriptionRoutes(given: SubscriptionRouteParts): Capability {
  const { groups, offsets, removeRetries } = given
  const cleanOffsets = async (group: string): Promise<void> => {
    const removal = removeRetries?.(group)
    offsets.removeGroup(group)
    await removal
  }
  const parts = { ...given, cleanOffsets, cleanings: new TableJournal() }
  return {
    tables: [groupTable(parts)],
    decisionRoutes: [
      [RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, (request) => putGroup(parts, request)],
      [
        RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
        (request) => putGroups(parts, request),
      ],
      [RequestCode.DELETE_SUBSCRIPTIONGROUP, (request) => deleteGroup(parts, request)],
      [RequestCode.DELETE_SUBSCRIPTION_GROUP_LIST, (request) => deleteGroups(parts, request)],
      [RequestCode.UPDATE_AND_GET_GROUP_FORBIDDEN, (request) => permitRead(groups, request)],
    ],
    routes: [
      [RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG, (request) => allGroups(groups, request)],
      [RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG, (request) => oneGroup(groups, request)],
    ],
  }
}

function putGroup(parts: SubscriptionRouteParts, request: RemotingCommand): RemotingCommand {
  return putAll(parts, request, [decodeBody(SubscriptionGroupConfig, request.body)])
}

function putGroups(parts: SubscriptionRouteParts, request: RemotingCommand): RemotingCommand {
  return putAll(parts, request, decodeBody(SubscriptionGroupList, request.body).groupConfigList)
}

/** Creates or changes groups: all of them, or none if one of them is invalid. */
function putAll(
  parts: SubscriptionRouteParts,
  request: RemotingCommand,
  asked: readonly SubscriptionGroupConfig[],
): RemotingCommand {
  const configs = asked.map((config) => changedConfig(parts, config))
  for (const config of configs) parts.groups.put(config)
  return createResponse(request, ResponseCode.SUCCESS)
}

function changedConfig(
  { groups, isShard }: SubscriptionRouteParts,
  config: SubscriptionGroupConfig,
): SubscriptionGroupConfig {
  validateGroupName(config.groupName)
  const current = groups.get(config.groupName)?.attributes
  const changes = attributeChangesOf(config.attributes)
  const attributes = changedAttributes(GROUP_ATTRIBUTES, current, changes, isShard)
  groups.claim(config.groupName)
  return { ...config, attributes }
}

async function deleteGroup(
  parts: GroupTableParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const header = decodeHeader(DeleteSubscriptionGroupRequestHeader, request.extFields)
  await removeGroup(parts, header.groupName, header.cleanOffset)
  return createResponse(request, ResponseCode.SUCCESS)
}

async function deleteGroups(
  parts: GroupTableParts,
  request: RemotingCommand,
): Promise<RemotingCommand> {
  const { groupNameList, cleanOffset } = decodeBody(DeletedGroups, request.body)
  const names = [...new Set<string>(groupNameList)]
  if (names.length === 0 || names.some((name) => name.trim() === '')) {
    throw new BrokerError(ResponseCode.INVALID_PARAMETER, 'a group name is missing or empty')
  }
  await Promise.all(names.map((name) => removeGroup(parts, name, cleanOffset)))
  return createResponse(request, ResponseCode.SUCCESS)
}

async function removeGroup(
  { groups, stats, cleanings, cleanOffsets }: GroupTableParts,
  name: string,
  withOffsets: boolean,
): Promise<void> {
  groups.remove(name)
  stats.forgetGroup(name)
  if (!withOffsets) return
  cleanings.note(name)
  await cleanOffsets(name)
}

function allGroups(groups: SubscriptionGroups, request: RemotingCommand): RemotingCommand {
  const { groupSeq, maxGroupNum, dataVersion } = decodeHeader(
    GetAllSubscriptionGroupRequestHeader,
    request.extFields,
  )
  const { forbiddenTable, subscriptionGroupTable } = groups.table()
  const asked = { start: groupSeq, countMax: maxGroupNum, dataVersion }
  const page = pageOf(groups.encoded, groups.dataVersion, asked)
  const extFields = new Map([['totalGroupNum', String(groups.size)]])
  const listed = page === undefined ? subscriptionGroupTable : new Set(page)
  const forbidden = new Map([...forbiddenTable].filter(([group]) => listed.has(group)))
  const body = Buffer.concat(groups.encode(forbidden, page))
  return createResponse(request, ResponseCode.SUCCESS, { extFields, body })
}

/**
 * Returns one group. An unknown one is created if that is allowed, because proxies ask before they
 * serve a group.
 */
function oneGroup(groups: SubscriptionGroups, request: RemotingCommand): RemotingCommand {
  const { group } = decodeHeader(GetSubscriptionGroupConfigRequestHeader, request.extFields)
  const config = groups.find(group)
  if (config === undefined) {
    const remark = `No group in this broker. group: ${group}`
    throw new BrokerError(ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, remark)
  }
  const body = encodeBody(SubscriptionGroupConfig, config)
  return createResponse(request, ResponseCode.SUCCESS, { body })
}

/**
 * Allows or forbids a group to read a topic. Java's broker forgets at a restart what was allowed
 * again.
 */
function permitRead(groups: SubscriptionGroups, request: RemotingCommand): RemotingCommand {
  const header = decodeHeader(UpdateGroupForbiddenRequestHeader, request.extFields)
  const { group, topic, readable } = header
  if (readable !== undefined) groups.permitRead(group, topic, readable)
  const response = createResponse(request, ResponseCode.SUCCESS)
  response.body = encodeBody(GroupForbidden, {
    group,
    readable: groups.mayRead(group, topic),
    topic,
  })
  return response
}
