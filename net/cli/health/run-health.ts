/** The work of `agena health`: asks servers how they are, and sums it up. */

import process from 'node:process'
import { describeError } from '../../../engine/base/errors.ts'
import { performance, sleep } from '../../../engine/base/real-timers.ts'
import { connectionTls } from '../../client/instance/client-tls.ts'
import { UNKNOWN_BROKER } from '../../protocol/expected-brokers.ts'
import { failuresOf, type HealthCheck } from '../../protocol/health.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { RemotingClient } from '../../remoting/remoting-client.ts'
import { createRequest, type RemotingCommand } from '../../remoting/remoting-command.ts'
import { ServerList } from '../../remoting/server-list.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { givenTls } from '../given-tls.ts'
import { printLine, printRow } from '../print-message.ts'
import { printNote } from '../terminal.ts'
import { type ServerHealth, type Survey, type SurveyOptions, survey } from './survey.ts'

export interface HealthArguments extends SurveyOptions {
  readonly forget?: string
  readonly liveness?: boolean
  readonly json?: boolean
  readonly wait?: number
}

const WAIT_STEP_MS = 500

/** Prints the state of the servers, and sets the exit code. */
export async function runHealth(options: HealthArguments): Promise<void> {
  const untilMs = performance.now() + (options.wait ?? 0)
  if (options.forget !== undefined) await forget(options.forget, options)
  for (;;) {
    const found = await surveyOnce(options)
    const failures = failureTexts(found, options)
    if (failures.length > 0 && performance.now() < untilMs) {
      await sleep(WAIT_STEP_MS)
      continue
    }
    const isHealthy = failures.length === 0
    if (!isHealthy) process.exitCode = EXIT_FAILURE
    if (options.json === true) return printLine(jsonOf(found, isHealthy))
    return printRow(
      isHealthy ? ['healthy:', summaryOf(found.servers)] : ['unhealthy:', failures.join('; ')],
    )
  }
}

async function surveyOnce(options: HealthArguments): Promise<Survey> {
  await using client = clientFor(options)
  return await survey(client, options)
}

function clientFor({ timeout }: HealthArguments): RemotingClient {
  return new RemotingClient({ connectTimeoutMs: timeout, tls: connectionTls(givenTls()) })
}

/**
 * A name server that rejects the request remembers no brokers. An unknown name is no failure, so
 * that a script can repeat the command.
 */
async function forget(brokerName: string, options: HealthArguments): Promise<void> {
  await using client = clientFor(options)
  const extFields = new Map([['brokerName', brokerName]])
  const responses: RemotingCommand[] = []
  const tell = async (address: string): Promise<void> => {
    const request = createRequest(RequestCode.FORGET_MISSING_BROKERS, { extFields })
    try {
      responses.push(await client.invoke(address, request, options.timeout))
    } catch (error) {
      printNote(`name server ${address} has not forgotten ${brokerName}: ${describeError(error)}`)
      process.exitCode = EXIT_FAILURE
    }
  }
  // The survey reports names that do not resolve.
  const addresses = await new ServerList(() => options.namesrv.split(';')).resolve()
  await Promise.all(addresses.map(tell))
  if (responses.length > 0 && responses.every((one) => one.extFields.has(UNKNOWN_BROKER))) {
    process.stderr.write(
      `nothing to forget: no broker named ${JSON.stringify(brokerName)} is known\n` +
        'brokers still remove that name from their topic layouts\n',
    )
  }
}

function failureTexts({ servers, groups }: Survey, { liveness }: HealthArguments): string[] {
  const textsOf = (title: string, checks: readonly HealthCheck[]) => {
    return failuresOf(checks)
      .filter(({ needsRestart }) => needsRestart || liveness !== true)
      .map(({ code, text }) => `${title} ${text}${code === '' ? '' : ` (${code})`}`)
  }
  return [
    ...servers.flatMap((server) => textsOf(titleOf(server), server.checks)),
    ...groups.flatMap(({ brokerName, checks }) => textsOf(`broker ${brokerName}`.trim(), checks)),
  ]
}

function jsonOf({ servers, groups }: Survey, isHealthy: boolean): string {
  const shown = servers.map(({ kind, address, brokerName, version, checks }) => {
    return { kind, address, brokerName, version, checks }
  })
  return JSON.stringify({ isHealthy, servers: shown, groups })
}

/** Everything about one server, or the numbers of several. */
function summaryOf(servers: readonly ServerHealth[]): string {
  const brokers = servers.filter(({ kind }) => kind === 'broker')
  const nameServerCount = servers.length - brokers.length
  const counts = [
    [nameServerCount, 'name server'],
    [brokers.length > 1 ? brokers.length : 0, 'broker'],
  ] as const
  const parts = counts
    .filter(([count]) => count > 0)
    .map(([count, what]) => (count === 1 ? `1 ${what} responds` : `${count} ${what}s respond`))
  const [broker] = brokers
  if (broker !== undefined && brokers.length === 1) {
    const texts = broker.checks.map(({ text }) => text)
    parts.push(`${titleOf(broker)} ${texts.length === 0 ? 'responds' : texts.join(', ')}`)
  }
  return parts.join('; ')
}

function titleOf({ kind, address, brokerName }: ServerHealth): string {
  return brokerName === '' ? `${kind} ${address}` : `${kind} ${brokerName} (${address})`
}
