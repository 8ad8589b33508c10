/** Says what to do about a failed request. */

import { describeError } from '../../../engine/base/errors.ts'
import { isLightName } from '../../../engine/format/light-names.ts'
import { ClientError, type ClientErrorCode } from '../../client/admin/index.ts'
import { ResponseCode } from '../../protocol/response-code.ts'
import { credentialsAdvice } from '../cluster-options.ts'
import { tlsAdvice } from '../given-tls.ts'
import type { OptionTable, OptionValues, Subcommand } from './subcommand.ts'

const BY_CODE: Readonly<Partial<Record<ClientErrorCode, string>>> = {
  CLIENT_NAME_SERVER_UNREACHABLE: 'name one that runs with -n, or in NAMESRV_ADDR',
  CLIENT_BROKER_UNREACHABLE: 'agena admin clusterList shows the brokers',
  CLIENT_TIMEOUT: 'it accepts connections but does not respond: check its log and its disk',
  CLIENT_TOPIC_NOT_FOUND: 'agena admin topicList shows the topics',
}
const BY_RESPONSE: ReadonlyMap<number, string> = new Map([
  [ResponseCode.TOPIC_NOT_EXIST, 'agena admin topicList shows the topics'],
  [ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST, 'agena admin consumerProgress shows the groups'],
])

/** The error with advice at its end, if there is any. */
export function withAdvice(
  error: unknown,
  { javaFeature, options }: Subcommand,
  given: OptionValues<OptionTable>,
): unknown {
  if (!(error instanceof ClientError)) return error
  const { code, responseCode } = error
  const isUnsupported = responseCode === ResponseCode.REQUEST_CODE_NOT_SUPPORTED
  const advice =
    isUnsupported && javaFeature !== undefined
      ? `only brokers of Apache RocketMQ have ${javaFeature}`
      : (credentialsAdvice(describeError(error)) ??
        tlsAdvice(error) ??
        (code === 'CLIENT_TOPIC_NOT_FOUND' ? lightAdvice(options, given) : undefined) ??
        BY_RESPONSE.get(responseCode ?? 0) ??
        BY_CODE[code])
  if (advice === undefined) return error
  return new ClientError(code, `${describeError(error)}: ${advice}`, { responseCode })
}

function lightAdvice(
  { place: option }: OptionTable,
  { place, topic }: OptionValues<OptionTable>,
): string | undefined {
  if (typeof topic !== 'string' || !isLightName(topic) || place !== undefined) return undefined
  if (option === undefined) return 'a light queue has no route, which this command needs'
  const advice = `name its parent, or a topic that feeds it, with -${option.short}`
  return `a light queue has no route, so ${advice}`
}
