/** The work of `agena migrate check`: gathers the facts, runs the checks, and prints findings. */
import { resolve } from 'node:path'
import process from 'node:process'
import { AgenaError, describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { gatherLine, parseBrokerConfig } from '../../broker/options/broker-config.ts'
import { BrokerOptionError } from '../../broker/options/broker-option-error.ts'
import { AdminClient } from '../../client/admin/index.ts'
import { propertiesToMap } from '../../protocol/java-properties.ts'
import { type ConfigFile, readConfigFile } from '../../protocol/properties-file.ts'
import { formatAddress } from '../../remoting/address.ts'
import { clusterOptions, credentialsAdvice } from '../cluster-options.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { tlsAdvice } from '../given-tls.ts'
import { printLine, printRow } from '../print-message.ts'
import { withFiles } from '../transfer/transfer-error.ts'
import {
  BACK_TO_4,
  BACK_TO_5,
  blocker,
  change,
  type Finding,
  FORWARD,
  LEVELS,
  RETIREMENT,
} from './checks.ts'
import { ServedBroker } from './served-broker.ts'

export interface CheckArguments {
  readonly config: string
  readonly data?: string
  readonly broker?: string
  readonly back?: '4.9' | '5'
  readonly retire?: boolean
  readonly json?: boolean
}

/** The default of RocketMQ, which the manual also gives to Agena. */
const ANY_HOST = '0.0.0.0'
const REQUEST_TIMEOUT_MS = 15_000

/** Prints the findings, and sets the exit code. */
export async function runCheck(options: CheckArguments): Promise<void> {
  const found = await findAll(options)
  const findings = LEVELS.flatMap((level) => found.filter((one) => one.level === level))
  const blockerCount = findings.filter(({ level }) => level === 'blocker').length
  const isReady = blockerCount === 0
  if (!isReady) process.exitCode = EXIT_FAILURE
  if (options.json === true) return printLine(JSON.stringify({ isReady, findings }))
  for (const { level, code, text } of findings) {
    await printRow([`${level.toUpperCase().padEnd('blocker'.length)} `, text, `(${code})`])
  }
  await printLine(isReady ? 'ready: no blockers' : `not ready: ${blockerCount} to resolve first`)
}

async function findAll(options: CheckArguments): Promise<Finding[]> {
  const file = await withFiles(`read ${options.config}`, readConfigFile(options.config))
  const { config, problems } = readSettings(file)
  const checks = options.retire
    ? RETIREMENT
    : { '4.9': BACK_TO_4, 5: BACK_TO_5, '': FORWARD }[options.back ?? '']
  if (config === undefined) return problems
  const findings = checks === FORWARD ? problems : []
  const host = config.listenHost === ANY_HOST ? '127.0.0.1' : config.listenHost
  const address = options.broker ?? formatAddress(host, config.listenPort)
  const cluster = clusterOptions(config.namesrvAddresses.join(';') || address)
  await using admin = new AdminClient({ ...cluster, requestTimeoutMs: REQUEST_TIMEOUT_MS })
  const broker = await ServedBroker.at(admin, address).catch((error: unknown) => {
    findings.push(
      unchecked('the running broker', error, 'start it, or give its address with --broker'),
    )
    return undefined
  })
  const root = options.data ?? broker?.settings.get('storePathRootDir') ?? config.storeDirectory
  const mistake = options.retire ? undefined : (wrongDirection(options, broker) ?? wrongStore(root))
  if (mistake !== undefined) return [...findings, mistake]
  const facts = { file: propertiesToMap(file.properties), config, root, broker }
  for (const [subject, check] of Object.entries(checks)) {
    try {
      for await (const finding of check(facts)) findings.push(finding)
    } catch (error) {
      findings.push(unchecked(`the ${subject}`, error))
    }
  }
  return findings
}

/** The steps of the other direction would replace the present users by outdated ones. */
function wrongDirection({ back }: CheckArguments, broker?: ServedBroker): Finding | undefined {
  if (broker === undefined || broker.isAgena === (back !== undefined)) return undefined
  const remedy = broker.isAgena
    ? 'Agena: add --back to check a rollback'
    : 'RocketMQ: leave out --back'
  return blocker('WRONG_DIRECTION', `${broker.address} is served by ${remedy}`)
}

/**
 * The folder may be a default, or relative to the broker's working directory. Remedies with it
 * would start a broker without its messages.
 */
function wrongStore(root: string): Finding | undefined {
  const { commitLog, config, consumeQueue } = storeLayout(root)
  try {
    if ([commitLog, config, consumeQueue].some(pathExists)) return undefined
  } catch (error) {
    return unchecked('the store', error)
  }
  return blocker('NOT_CHECKED', `there is no store in ${resolve(root)}: name it with --data`)
}

/** Reads the file as a start does, but goes on after a line that would prevent the start. */
function readSettings(file: ConfigFile) {
  const problems: Finding[] = []
  const attempt = <T>(read: () => T): T | undefined => {
    try {
      return read()
    } catch (error) {
      if (!(error instanceof BrokerOptionError)) throw error
      problems.push(blocker('SETTING_REJECTED', error.message))
      return undefined
    }
  }
  const properties = file.properties.filter((one) => attempt(() => [gatherLine({}, one, file)]))
  const sources = { defaults: { listenHost: ANY_HOST }, file: { ...file, properties } }
  const { config, warnings = [] } = attempt(() => parseBrokerConfig(sources)) ?? {}
  problems.push(...warnings.map((warning) => change('SETTING_IGNORED', warning)))
  return { config, problems }
}

/**
 * A check that cannot be made does not count as passed.
 * @param remedy for a failure that is neither one of credentials nor of TLS
 */
function unchecked(subject: string, error: unknown, remedy?: string): Finding {
  if (!(error instanceof AgenaError) && systemErrorCode(error) === undefined) throw error
  const why = describeError(error)
  const parts = [
    `cannot check ${subject}`,
    why,
    credentialsAdvice(why) ?? tlsAdvice(error) ?? remedy ?? [],
  ]
  return blocker('NOT_CHECKED', parts.flat().join(': '))
}
