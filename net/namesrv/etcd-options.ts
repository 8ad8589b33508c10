/** Checks the options `controllerEtcd…` against each other. No error here shows a value. */
import { unescape as percentDecoded } from 'node:querystring'
import { NameServerError } from './errors.ts'
import type { NameServerConfig } from './name-server-options.ts'

/**
 * `config` with the credentials of its etcd URLs moved into their own options, so that the URLs can
 * be shown anywhere.
 * @throws {NameServerError} `NAMESRV_OPTION_INVALID`
 */
export function resolveEtcdOptions(config: NameServerConfig): NameServerConfig {
  const { controllerEtcdUrls: given } = config
  if (given === undefined) return config
  const urls = given.map((text) => new URL(text))
  const user = onlyValue(config, 'controllerEtcdUser', urls, 'username')
  const password = onlyValue(config, 'controllerEtcdPassword', urls, 'password')
  if ((user === undefined) !== (password === undefined)) {
    throw invalid('controllerEtcdUser and controllerEtcdPassword must be set together')
  }
  checkTls(config, urls)
  return Object.freeze({
    ...config,
    controllerEtcdUrls: given.map((text) => (text.includes('@') ? new URL(text).origin : text)),
    controllerEtcdUser: user,
    controllerEtcdPassword: password,
  })
}

/** The value on which an option and all URLs that have this part agree. */
function onlyValue(
  config: NameServerConfig,
  option: 'controllerEtcdUser' | 'controllerEtcdPassword',
  urls: readonly URL[],
  part: 'username' | 'password',
): string | undefined {
  const values = new Set([config[option] ?? '', ...urls.map((url) => percentDecoded(url[part]))])
  values.delete('')
  if (values.size > 1) throw invalid(`more than one ${part} in controllerEtcdUrls and ${option}`)
  return [...values][0]
}

function checkTls(config: NameServerConfig, urls: readonly URL[]): void {
  const { controllerEtcdCaPath: ca, controllerEtcdCertPath: cert } = config
  if ((cert === undefined) !== (config.controllerEtcdKeyPath === undefined)) {
    throw invalid('controllerEtcdCertPath and controllerEtcdKeyPath must be set together')
  }
  if ((ca ?? cert) !== undefined && urls.some(({ protocol }) => protocol !== 'https:')) {
    throw invalid('with a CA or a client certificate, all controllerEtcdUrls must use https')
  }
}

function invalid(message: string): NameServerError {
  return new NameServerError('NAMESRV_OPTION_INVALID', message)
}
