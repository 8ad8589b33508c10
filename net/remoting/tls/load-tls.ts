import type { Logger } from '../../../engine/base/logger.ts'
import type { OpenTls } from './server-tls.ts'
import { checkTlsOptions, type TlsOptions } from './tls-options.ts'

export const NO_TLS: OpenTls = Object.freeze({
  server: undefined,
  client: undefined,
  replication: undefined,
  expiry: () => undefined,
  close: async () => undefined,
})

/**
 * Reads the files of `options`. Without any, it loads no code either, for a quick start.
 * @throws {RemotingError} `REMOTING_TLS_INVALID`
 */
export async function loadTls(options: TlsOptions, logger: Logger): Promise<OpenTls> {
  checkTlsOptions(options)
  if (options.serverCertPath === undefined && options.clientEnable !== true) return NO_TLS
  const { openTls } = await import('./open-tls.ts')
  return openTls(options, logger)
}
