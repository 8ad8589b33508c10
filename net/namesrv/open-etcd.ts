import type { Closable } from '../../engine/base/lifecycle.ts'
import { EtcdGroupStore } from '../controller/etcd-group-store.ts'
import { PemFiles } from '../remoting/tls/pem-files.ts'
import type { NameServerConfig } from './name-server-options.ts'

/** The controller's store, and the certificate files that it watches. */
export interface OpenEtcd extends Closable {
  readonly store: EtcdGroupStore
}

/**
 * Reads the certificate files. It does not connect: a name server also starts while etcd is down.
 * @param controllers name of the controllers that share the groups
 * @throws {RemotingError} `REMOTING_TLS_INVALID`
 */
export function openEtcd(
  urls: readonly string[],
  controllers: string,
  config: NameServerConfig,
): OpenEtcd {
  const { controllerEtcdUser: user, controllerEtcdPassword: password } = config
  const { controllerEtcdCaPath: ca, controllerEtcdCertPath: cert } = config
  const paths = { ca, cert, key: config.controllerEtcdKeyPath, settings: {} }
  const files = (ca ?? cert) === undefined ? undefined : new PemFiles(paths, config.logger)
  const store = new EtcdGroupStore(urls, controllers, {
    credentials: user === undefined || password === undefined ? undefined : { user, password },
    secureContext: files && (() => files.context),
  })
  return {
    store,
    close: async () => {
      files?.close()
      store.close()
    },
  }
}
