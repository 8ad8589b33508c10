import process from 'node:process'
import type { ClientTls } from '../client/instance/client-tls.ts'
import { accessFailureIn } from '../protocol/access-failure.ts'
import { type Credentials, NO_CREDENTIALS } from '../protocol/request-signature.ts'
import { givenTls } from './given-tls.ts'

/** The environment variables with a user's name and password, which no argument should show. */
const ACCESS_KEY_VARIABLE = 'AGENA_ACCESS_KEY'
const SECRET_KEY_VARIABLE = 'AGENA_SECRET_KEY'

/** How the client of a command reaches a cluster, and as whom. */
export interface ClusterOptions {
  readonly nameServers: readonly string[]
  readonly credentials: Credentials
  readonly tls: ClientTls
}

/** @param namesrv the argument of `-n` */
export function clusterOptions(namesrv: string): ClusterOptions {
  return { nameServers: namesrv.split(';'), credentials: givenCredentials(), tls: givenTls() }
}

/** What to do about a request that access control has rejected; undefined for any other failure. */
export function credentialsAdvice(failure: string): string | undefined {
  const step = accessFailureIn(failure)
  if (step === undefined) return undefined
  const user =
    step === 'authentication' ? 'a valid user and its password' : 'a user with this permission'
  return `set ${ACCESS_KEY_VARIABLE} and ${SECRET_KEY_VARIABLE} to ${user}`
}

/** The user of the environment. */
export function givenCredentials(): Credentials {
  const { [ACCESS_KEY_VARIABLE]: accessKey, [SECRET_KEY_VARIABLE]: secretKey } = process.env
  if (accessKey === undefined && secretKey === undefined) return NO_CREDENTIALS
  return { accessKey: accessKey ?? '', secretKey: secretKey ?? '' }
}
