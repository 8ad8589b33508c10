/** Finds the route of a request, or the reason to refuse it. */
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { HttpError } from './errors.ts'
import { ACTION_HEADER, type WebHandler, type WebRoute, type WebRoutes } from './routes.ts'

export interface FoundRoute {
  readonly handler: WebHandler
  readonly url: URL
  readonly path: string
  readonly rest: string
}

const WILDCARD = '*'

/** @throws {HttpError} 400, 403, 404, 405 */
export function findRoute(
  routes: WebRoutes,
  hostNames: ReadonlySet<string>,
  { method = '', url: target = '', headers }: IncomingMessage,
): FoundRoute {
  const url = urlOf(target)
  const path = decoded(url.pathname)
  const [route, rest] = routeOf(routes, path)
  if (route.anyHost !== true) checkHost(headers.host, hostNames)
  const isRead = method === 'GET' || method === 'HEAD'
  const handler = isRead ? route.get : method === 'POST' ? route.post : undefined
  if (handler === undefined) {
    throw new HttpError(405, 'WEB_METHOD_NOT_ALLOWED', `${path} does not support ${method}`)
  }
  if (!isRead && headers[ACTION_HEADER] === undefined) {
    throw new HttpError(403, 'WEB_ACTION_FOREIGN', `a ${method} needs the header ${ACTION_HEADER}`)
  }
  return { handler, url, path, rest }
}

function urlOf(target: string): URL {
  try {
    return new URL(target, 'http://localhost')
  } catch {
    throw unreadable(target)
  }
}

function decoded(pathname: string): string {
  try {
    return decodeURIComponent(pathname)
  } catch {
    throw unreadable(pathname)
  }
}

function unreadable(target: string): HttpError {
  return new HttpError(400, 'WEB_REQUEST_INVALID', `${target} is not a valid path`)
}

function routeOf(routes: WebRoutes, path: string): readonly [route: WebRoute, rest: string] {
  if (Object.hasOwn(routes, path)) return [routes[path]!, '']
  for (let end = path.lastIndexOf('/'); end >= 0; end = path.lastIndexOf('/', end - 1)) {
    const pattern = path.slice(0, end + 1) + WILDCARD
    if (Object.hasOwn(routes, pattern)) return [routes[pattern]!, path.slice(end + 1)]
    if (end === 0) break
  }
  throw new HttpError(404, 'WEB_NOT_FOUND', `there is nothing at ${path}`)
}

/**
 * A page of another site can reach this server by a name that its owner points here. So names have
 * to be known; addresses and localhost cannot be pointed elsewhere.
 */
function checkHost(header: string | undefined, hostNames: ReadonlySet<string>): void {
  const host = (header ?? '').replace(/:\d+$/, '').toLowerCase()
  const isAddress = isIP(host.replace(/^\[(.*)\]$/, '$1')) !== 0
  if (isAddress || host === 'localhost' || hostNames.has(host)) return
  const hint = 'allow the name with --host-name, or --console-host-name of agena standalone'
  throw new HttpError(403, 'WEB_HOST_FOREIGN', `this server is not known as ${host}: ${hint}`)
}
