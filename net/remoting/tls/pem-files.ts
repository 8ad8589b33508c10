import type { X509Certificate } from 'node:crypto'
import { statSync } from 'node:fs'
import { isIP } from 'node:net'
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls'
import { describeError } from '../../../engine/base/errors.ts'
import type { Logger } from '../../../engine/base/logger.ts'
import { clearInterval, setInterval } from '../../../engine/base/real-timers.ts'
import { RemotingError } from '../errors.ts'
import { byEnd, firstExpiry, type Validity, validityOf } from './certificate-expiry.ts'
import { readCertificates, readPemFile, withCheckedKey } from './key-material.ts'

/** Files of one side of TLS, and what does not change with them. */
export interface PemPaths {
  readonly cert?: string | undefined
  readonly key?: string | undefined
  /** The issuers that are trusted, besides those in `settings`. */
  readonly ca?: string | undefined
  readonly settings: SecureContextOptions
}

interface LoadedFiles {
  readonly options: SecureContextOptions
  readonly context: SecureContext
  readonly certificate: X509Certificate | undefined
  readonly validities: readonly Validity[]
}

/** Somebody who replaces files needs less than this from the first to the last, in ms. */
const LOOK_MS = 1_000

/**
 * The certificate, the key and the trusted issuers of a server or client. Looks every second
 * whether the files were replaced. Files that cannot be used are reported, and the old ones stay.
 */
export class PemFiles {
  readonly #paths: PemPaths
  readonly #logger: Logger
  readonly #listeners: (() => void)[] = []
  readonly #timer: NodeJS.Timeout
  /** The state of the files that was used, or refused, last. */
  #usedState: string
  #seenState: string
  #loaded: LoadedFiles
  #loggedExpiry: string | undefined

  /** @throws {RemotingError} `REMOTING_TLS_INVALID` */
  constructor(paths: PemPaths, logger: Logger) {
    this.#paths = paths
    this.#logger = logger
    this.#seenState = this.#state()
    this.#usedState = this.#seenState
    this.#loaded = this.#load()
    this.#warnOfExpiry()
    this.#timer = setInterval(() => this.#look(), LOOK_MS).unref()
  }

  get options(): SecureContextOptions {
    return this.#loaded.options
  }

  /** Made of {@link options}. */
  get context(): SecureContext {
    return this.#loaded.context
  }

  /** Of the certificates in use: the own chain, and the trusted issuer that is valid longest. */
  get validities(): readonly Validity[] {
    return this.#loaded.validities
  }

  /** Whether the own certificate is for this name or IP address. */
  covers(host: string): boolean {
    const { certificate } = this.#loaded
    // A certificate cannot have the zone of an IPv6 address.
    const isAddress = isIP(host) !== 0 && !host.includes('%')
    return (isAddress ? certificate?.checkIP(host) : certificate?.checkHost(host)) !== undefined
  }

  /** Calls `listener` when there are new {@link options}. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** Takes new files once they have stayed the same for a while. */
  #look(): void {
    this.#warnOfExpiry()
    const state = this.#state()
    const isSettled = state === this.#seenState
    this.#seenState = state
    if (!isSettled || state === this.#usedState) return
    this.#usedState = state
    try {
      this.#loaded = this.#load()
    } catch (error) {
      this.#logger.error(`the previous TLS files stay in use: ${describeError(error)}`)
      return
    }
    this.#logger.info(`${this.#named()} was replaced, new connections use it`)
    for (const listener of this.#listeners) listener()
  }

  /** @throws {RemotingError} `REMOTING_TLS_INVALID` */
  #load(): LoadedFiles {
    const { cert, key, ca, settings } = this.#paths
    try {
      const issuers = ca === undefined ? undefined : readPemFile(ca, 'certificate')
      const trusted = validitiesIn(issuers, ca)
      const options = withCheckedKey({
        ...settings,
        ...(cert === undefined ? {} : { cert: readPemFile(cert, 'certificate') }),
        ...(key === undefined ? {} : { key: readPemFile(key, 'key') }),
        ...(issuers === undefined ? {} : { ca: [...[settings.ca ?? []].flat(), issuers] }),
      })
      const context = createSecureContext(options)
      const own = cert === undefined ? [] : readCertificates(options.cert as string, cert)
      const chain = own.map((certificate) => validityOf(certificate, cert!))
      // Bundles of issuers keep retired ones, and get new ones early.
      const startMs = Math.min(...trusted.map((one) => one.startMs))
      const last = trusted.sort(byEnd).at(-1)
      const validities = last ? [...chain, { ...last, startMs }] : chain
      return { options, context, certificate: own[0], validities }
    } catch (error) {
      const message = `cannot use ${this.#named()} for TLS: ${describeError(error)}`
      throw new RemotingError('REMOTING_TLS_INVALID', message, { cause: error })
    }
  }

  #warnOfExpiry(): void {
    const text = firstExpiry(this.validities)?.text
    if (text !== undefined && text !== this.#loggedExpiry) {
      this.#logger.warn(`${text}: replace the file, since peers reject invalid certificates`)
    }
    this.#loggedExpiry = text
  }

  #named(): string {
    const { cert, key, ca } = this.#paths
    return [cert, key, ca].filter((path) => path !== undefined).join(', ')
  }

  #state(): string {
    const { cert, key, ca } = this.#paths
    return [cert, key, ca].map((path) => (path === undefined ? '' : stateOf(path))).join(' / ')
  }
}

function validitiesIn(pem: string | undefined, path: string | undefined): Validity[] {
  if (pem === undefined || path === undefined) return []
  return readCertificates(pem, path).map((certificate) => validityOf(certificate, path))
}

/** A text that changes when the file is replaced, or its permissions change. */
function stateOf(path: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(path)
    return `${ino} ${size} ${ctimeMs}`
  } catch (error) {
    // Loading the file reports it.
    return describeError(error)
  }
}
