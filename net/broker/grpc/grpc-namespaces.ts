/**
 * Decides whether namespaces count. RocketMQ's proxy and earlier releases ignore them, so the
 * messages and offsets of a client in a namespace may be stored under names without it.
 */
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import type { Namespaces } from '../../grpc/operations.ts'
import { Code, StatusError } from '../../grpc/protocol/status.ts'
import type { GatewayParts } from './gateway-parts.ts'

const NAMESPACE_CHARS_LOGGED = 100

export class GrpcNamespaces implements Namespaces {
  readonly #parts: GatewayParts
  readonly #log: LimitedLogger
  #hasWarned = false

  constructor(parts: GatewayParts) {
    this.#parts = parts
    this.#log = new LimitedLogger(parts.logger)
  }

  separates(namespace: string): boolean {
    const { config, logger, topics } = this.#parts
    if (config.grpcNamespaces !== 'auto') return config.grpcNamespaces === 'separate'
    if (topics.marks.separatesNamespaces) return true
    if (!this.#hasWarned) {
      logger.warn(
        `gRPC namespaces, such as ${JSON.stringify(namespace.slice(0, NAMESPACE_CHARS_LOGGED))}, ` +
          'share their topics and groups, because the store is from RocketMQ or an earlier ' +
          'release: set grpcNamespaces to ignore or separate on all brokers',
      )
    }
    this.#hasWarned = true
    return false
  }

  checkNotHidden(name: string, fullName: string): void {
    const { topics } = this.#parts
    if (topics.find(fullName) === undefined && topics.find(name) !== undefined) {
      throw this.hidden(name, fullName)
    }
  }

  /** A new, empty topic would hide the messages and the settings that the client may expect. */
  hidden(name: string, fullName: string): StatusError {
    const fact = `topic ${fullName} does not exist, but ${name} does`
    const message = `${fact}: create ${fullName}, or set grpcNamespaces=ignore to use ${name}`
    this.#log.warn('hidden', `a gRPC client is rejected: ${message}`)
    return new StatusError(Code.TOPIC_NOT_FOUND, message)
  }
}
