/**
 * Name servers have no users. With CHECK_PERMISSION (30060), one asks a registered broker, over the
 * connection of its registration, whether the signer of a request may make it. The response is
 * SUCCESS or NO_PERMISSION from a broker with access control, and has another code from all others.
 */
import { createRequest, type RemotingCommand } from '../remoting/remoting-command.ts'
import { decodeHeader, encodeHeaderFields, required } from './header-table.ts'
import { decodeBody, encodeBody, text, textMap } from './json-shape.ts'
import { RequestCode } from './request-code.ts'

/** The requests with which brokers change the state of a name server and its controller. */
export const REGISTRATION_REQUESTS: ReadonlySet<number> = new Set([
  RequestCode.REGISTER_BROKER,
  RequestCode.UNREGISTER_BROKER,
  RequestCode.REGISTER_TOPIC_IN_NAMESRV,
  RequestCode.QUERY_DATA_VERSION,
  RequestCode.BROKER_HEARTBEAT,
  RequestCode.CONTROLLER_APPLY_BROKER_ID,
  RequestCode.CONTROLLER_REGISTER_BROKER,
  RequestCode.CONTROLLER_ALTER_SYNC_STATE_SET,
  RequestCode.CONTROLLER_ELECT_MASTER,
])

/** The body is that of the request in question. */
const CheckPermissionRequestHeader = {
  requestCode: required('int32'),
  requestVersion: required('int32'),
  /** Its ext fields as JSON. */
  requestFields: required('string'),
  sourceHost: required('string'),
} as const

const Fields = textMap(text)

/** A request to a name server, and the host that has sent it. */
export interface PermissionQuery {
  readonly request: Pick<RemotingCommand, 'code' | 'version' | 'extFields' | 'body'>
  readonly sourceHost: string
}

export function encodePermissionQuery({ request, sourceHost }: PermissionQuery): RemotingCommand {
  const extFields = encodeHeaderFields(CheckPermissionRequestHeader, {
    requestCode: request.code,
    requestVersion: request.version,
    requestFields: encodeBody(Fields, request.extFields).toString(),
    sourceHost,
  })
  return createRequest(RequestCode.CHECK_PERMISSION, { extFields, body: request.body })
}

export function decodePermissionQuery({ extFields, body }: RemotingCommand): PermissionQuery {
  const header = decodeHeader(CheckPermissionRequestHeader, extFields)
  const request = {
    code: header.requestCode,
    version: header.requestVersion,
    extFields: decodeBody(Fields, Buffer.from(header.requestFields)),
    body,
  }
  return { request, sourceHost: header.sourceHost }
}
