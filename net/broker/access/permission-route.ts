import { decodePermissionQuery } from '../../protocol/name-server-access.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { createResponse } from '../../remoting/remoting-command.ts'
import type { RequestHandler } from '../../remoting/request-routes.ts'
import type { AccessGuard } from './access-guard.ts'

/** CHECK_PERMISSION (30060), for the connections that a broker has opened to name servers. */
export function permissionRoute(
  code: number,
  guard: AccessGuard | undefined,
): RequestHandler | undefined {
  if (code !== RequestCode.CHECK_PERMISSION || guard?.isOn !== true) return undefined
  return (request) => {
    const remark = guard.nameServerRejection(decodePermissionQuery(request))
    const outcome = remark === undefined ? ResponseCode.SUCCESS : ResponseCode.NO_PERMISSION
    return createResponse(request, outcome, { remark })
  }
}
