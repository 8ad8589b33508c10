/** The name server, to embed. */

export { NameServer } from './name-server.ts'
export type { NameServerOptions } from './name-server-options.ts'
export {
  parseNameServerOptions,
  readNameServerProperties,
  withOverrides,
} from './name-server-settings.ts'
