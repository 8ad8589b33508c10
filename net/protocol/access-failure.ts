/**
 * Code 16 (NO_PERMISSION) also stands for a read-only topic, a protected setting or a duplicate
 * user. Only the remark tells whether other credentials would help.
 */
import { ResponseCode } from './response-code.ts'

/** Remarks of Agena, RocketMQ 5 and RocketMQ 4, in this order. */
const AUTHENTICATION = [
  /is not signed|there is no user |user \S+ is disabled|the signature of .+ is wrong/,
  /username cannot be null|User:.+ (is )?not found|User:.+ is disabled|check signature failed/i,
  /No accessKey is configured|No acl config for/,
]
const AUTHORIZATION = [
  / may not \w+( or \w+)? to (Topic|Group|Cluster):| is no(t a)? Super user/,
  /has no permission to access|super user can only be/i,
  /Need admin permission|(No d|D)efault permission for|No permission for/,
]

/** Which step of access control has rejected a request, by a text that contains the remark. */
export function accessFailureIn(text: string): 'authentication' | 'authorization' | undefined {
  if (AUTHENTICATION.some((remark) => remark.test(text))) return 'authentication'
  return AUTHORIZATION.some((remark) => remark.test(text)) ? 'authorization' : undefined
}

/** With access control, a broker denies the requests that it does not know. */
export function mayBeUnknownRequest(code: number | undefined): boolean {
  return code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED || code === ResponseCode.NO_PERMISSION
}
