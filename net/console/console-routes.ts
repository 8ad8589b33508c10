/** The routes of the console, for the web server beside a broker and for `agena console`. */

import { describeError } from '../../engine/base/errors.ts'
import type { Logger } from '../../engine/base/logger.ts'
import { AGENA_VERSION } from '../../engine/base/version.ts'
import { isMutualTls } from '../remoting/exposure.ts'
import { loadTls } from '../remoting/tls/load-tls.ts'
import type { TlsOptions } from '../remoting/tls/tls-options.ts'
import { HttpError } from '../web/errors.ts'
import {
  jsonAnswer,
  type OpenRoutes,
  type WebHandler,
  type WebRequest,
  type WebRoute,
  type WebRoutes,
} from '../web/routes.ts'
import { accessActions, accessQuestions } from './actions/access.ts'
import { brokerActions } from './actions/brokers.ts'
import { deadLetterActions, deadLetterQuestions } from './actions/dead-letters.ts'
import { groupActions } from './actions/groups.ts'
import { pendingActions, pendingQuestions } from './actions/pending.ts'
import { positionActions, positionQuestions } from './actions/positions.ts'
import { rateLimitActions, rateLimitQuestions } from './actions/rate-limits.ts'
import { sendActions } from './actions/send.ts'
import { settingActions, settingQuestions } from './actions/settings.ts'
import { skipActions } from './actions/skip.ts'
import { topicActions } from './actions/topics.ts'
import type { Actions, Questions } from './api.ts'
import { ConsoleError } from './errors.ts'
import { CERTIFICATE_LENT, checkExposed, warnOfPlainHttp } from './exposure.ts'
import { Input } from './input.ts'
import { liveAnswer } from './live-events.ts'
import { groupQuestions } from './questions/groups.ts'
import { messageQuestions } from './questions/messages.ts'
import { searchQuestions } from './questions/search.ts'
import { topicQuestions } from './questions/topics.ts'
import { failureText, notFound, readOnly, toHttpError } from './refusals.ts'
import { inLanguage, languageOf } from './request-language.ts'
import { Sessions } from './sessions.ts'
import { staticRoutes } from './static-files.ts'
import type { ClusterOptions, Workspace } from './workspace.ts'

export interface ConsoleOptions extends ClusterOptions {
  /** Whether to refuse every action. @default false */
  readonly isReadOnly?: boolean | undefined
}

const QUESTIONS: Questions = {
  ...accessQuestions,
  ...deadLetterQuestions,
  ...groupQuestions,
  ...messageQuestions,
  ...pendingQuestions,
  ...positionQuestions,
  ...rateLimitQuestions,
  ...searchQuestions,
  ...settingQuestions,
  ...topicQuestions,
}
const ACTIONS: Actions = {
  ...accessActions,
  ...brokerActions,
  ...deadLetterActions,
  ...groupActions,
  ...pendingActions,
  ...positionActions,
  ...skipActions,
  ...rateLimitActions,
  ...sendActions,
  ...settingActions,
  ...topicActions,
}
/** Actions that change nothing. */
const HARMLESS: ReadonlySet<string> = new Set(['preview-move', 'preview-skip', 'preview-undo'])

export interface BesideServerOptions extends ConsoleOptions {
  /** The settings of the server, which may take encrypted connections only. */
  readonly serverTls: TlsOptions
  /** Whether these say that requests need no user. @default false */
  readonly isOpenByChoice?: boolean | undefined
}

/** For the thread beside a broker, with which the console ends. */
export const openRoutes: OpenRoutes<BesideServerOptions> = async (given, { logger }) => {
  const options = await withOwnTls(given, logger)
  const sessions = new Sessions(options, logger)
  const routes = await consoleRoutes(options, sessions, logger)
  if (!lendsCertificate(given)) return routes
  // Access control may change from `enforce` to `report` while the console runs.
  return wrapped(routes, (handler) => async (request) => {
    if (await sessions.needsUser()) return handler(request)
    throw new HttpError(403, 'CONSOLE_EXPOSED', CERTIFICATE_LENT)
  })
}

/** Whether visitors would pass mutual TLS with the certificate of the server itself. */
function lendsCertificate({ serverTls, tls }: BesideServerOptions): boolean {
  return tls === undefined && isMutualTls(serverTls)
}

function wrapped(routes: WebRoutes, wrap: (handler: WebHandler) => WebHandler): WebRoutes {
  return Object.fromEntries(
    Object.entries(routes).map(([path, { get, post, ...rest }]): [string, WebRoute] => [
      path,
      { ...rest, ...(get && { get: wrap(get) }), ...(post && { post: wrap(post) }) },
    ]),
  )
}

/** Call it before a console beside a broker listens. @throws {ConsoleError} `CONSOLE_EXPOSED` */
export async function guardBeside(
  given: BesideServerOptions,
  host: string,
  port: number,
  logger: Logger,
): Promise<void> {
  const sessions = new Sessions(await withOwnTls(given, logger), logger)
  try {
    if (lendsCertificate(given) && !(await sessions.needsUser())) {
      throw new ConsoleError('CONSOLE_EXPOSED', CERTIFICATE_LENT)
    }
    await checkExposed({ ...given, host }, sessions, {
      readOnly: '--console-read-only',
      open: '--set accessControl=off',
    })
  } finally {
    await sessions.close()
  }
  warnOfPlainHttp(host, port, logger)
}

async function withOwnTls(
  { serverTls, ...rest }: BesideServerOptions,
  logger: Logger,
): Promise<ConsoleOptions> {
  const ownTls = await loadTls(serverTls, logger)
  await ownTls.close()
  return { ...rest, tls: rest.tls ?? ownTls.client?.() }
}

export async function consoleRoutes(
  { isReadOnly = false, nameServers }: ConsoleOptions,
  sessions: Sessions,
  logger: Logger,
): Promise<WebRoutes> {
  const questions = Object.entries(QUESTIONS).map(([path, question]): [string, WebRoute] => {
    const get = async (request: WebRequest) =>
      answer(await sessions.workspaceOf(request), (workspace) => question(workspace, request))
    return [path, { get }]
  })
  const api: WebRoutes = {
    ...Object.fromEntries(questions),
    '/api/live': {
      get: (request) => liveAnswer(sessions, request),
    },
    '/api/about': {
      get: async (request) => {
        const workspace = await sessions.workspaceOf(request)
        const needsUser = await sessions.needsUser(workspace)
        const names = nameServers.join(';')
        return jsonAnswer({
          nameServers: names,
          isReadOnly,
          needsUser,
          user: workspace.user,
          version: AGENA_VERSION,
        })
      },
    },
    '/api/do/*': {
      post: async (request) => {
        if (isReadOnly && !HARMLESS.has(request.rest)) throw readOnly()
        return act(await sessions.workspaceOf(request), request, logger)
      },
    },
    '/api/sign-in': {
      post: async (request) => {
        const cookie = await sessions.signIn(request, new Input(await request.json()))
        return withCookie(cookie)
      },
    },
    '/api/sign-out': { post: async (request) => withCookie(await sessions.signOut(request)) },
  }
  return { ...(await staticRoutes()), ...wrapped(api, translated) }
}

/** Answers in the language that the request asks for. Codes are the same in all languages. */
function translated(handler: WebHandler): WebHandler {
  return (request) =>
    inLanguage(languageOf(request), async () => {
      try {
        return await handler(request)
      } catch (error) {
        if (!(error instanceof HttpError)) throw error
        throw new HttpError(error.status, error.code, failureText(error), { cause: error })
      }
    })
}

async function answer(workspace: Workspace, ask: (workspace: Workspace) => unknown) {
  try {
    return jsonAnswer(await ask(workspace))
  } catch (error) {
    throw toHttpError(error, workspace.user)
  }
}

/** Writes who did what into the log. */
async function act(workspace: Workspace, request: WebRequest, logger: Logger) {
  const { remoteAddress, rest } = request
  const action = Object.hasOwn(ACTIONS, rest) ? ACTIONS[rest] : undefined
  if (action === undefined) throw notFound('There is no action {name}.', { name: rest })
  const body = await request.json()
  const who = `${workspace.user || 'anonymous user'} at ${remoteAddress}`
  const what = `${rest} ${redacted(body)}`
  try {
    const result = await answer(workspace, () => action(workspace, new Input(body)))
    if (!HARMLESS.has(rest)) logger.info(`console: ${who} ran ${what}`)
    return result
  } catch (error) {
    if (!HARMLESS.has(rest))
      logger.warn(`console: ${who} failed to run ${what}: ${describeError(error)}`)
    throw error
  }
}

const LOGGED_MAX = 500
/** Passwords and message bodies stay out of the log. */
const REDACTED: ReadonlySet<string> = new Set(['password', 'body'])

function redacted(body: unknown): string {
  const text = JSON.stringify(body, (name, value: unknown) => (REDACTED.has(name) ? '…' : value))
  return text.length > LOGGED_MAX ? `${text.slice(0, LOGGED_MAX)}…` : text
}

function withCookie(cookie: string) {
  const { headers, ...rest } = jsonAnswer({})
  return { ...rest, headers: { ...headers, 'set-cookie': cookie } }
}
