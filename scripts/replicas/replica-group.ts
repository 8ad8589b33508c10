/**
 * The brokers of one name, for tests and benchmarks. Each member keeps its address and its folder
 * over restarts. A {@link Kind} says what runs there: a broker in this process, another process, or
 * RocketMQ's broker.
 */
import { join } from 'node:path'
import { isLoopback } from '../../net/remoting/exposure.ts'
import { freeBrokerPort } from '../java/free-ports.ts'
import { type Control, Elections, type ElectionsOptions, type Member } from './elections.ts'

/** Each as `key=value`. A later one overrides an earlier one. */
export type Settings = readonly string[]

export interface Place {
  readonly name: string
  readonly host: string
  readonly port: number
  /** Of the store. */
  readonly directory: string
}

export interface Running {
  /** Ends it in order. */
  stop(): Promise<unknown>
  kill(): Promise<unknown>
}

/** Starts a broker, and resolves when it is ready. */
export type Kind<R extends Running = Running> = (place: Place, settings: Settings) => Promise<R>

export interface Replica extends Member, Place {
  isRunning: boolean
}

export interface ReplicaGroupOptions extends ElectionsOptions {
  /** The group disposes of it. */
  readonly control: Control & Partial<AsyncDisposable>
  /** Has a folder for each member. */
  readonly folder: string
  /** Of all members. @default none */
  readonly settings?: Settings
  /** @default 127.0.0.1 */
  readonly hostOf?: (name: string) => string
}

export class ReplicaGroup extends Elections<Replica> {
  readonly #options: ReplicaGroupOptions
  readonly #running = new Map<string, Running>()

  constructor(options: ReplicaGroupOptions) {
    super(options)
    this.#options = options
  }

  /** Path of a member's store, or of a part of it. */
  path(name: string, part = ''): string {
    return join(this.#options.folder, name, part)
  }

  /** Starts a member, or starts it again. */
  async start<R extends Running>(name: string, kind: Kind<R>, settings: Settings = []): Promise<R> {
    const member =
      this.members.find((known) => known.name === name) ?? this.add(name, await freeBrokerPort())
    const running = await kind(member, [...this.#settings, ...settings])
    this.#running.set(name, running)
    member.isRunning = true
    return running
  }

  /** Adds a member without starting it. */
  add(name: string, port: number): Replica {
    const host = this.#options.hostOf?.(name) ?? '127.0.0.1'
    const place = { name, host, port, directory: this.path(name) }
    const member = { ...place, address: `${host}:${port}`, isRunning: false }
    this.members.push(member)
    return member
  }

  stop(name: string): Promise<void> {
    return this.#end(name, 'stop')
  }

  kill(name: string): Promise<void> {
    return this.#end(name, 'kill')
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]()
    await Promise.all(this.members.map(({ name }) => this.kill(name)))
    await this.#options.control[Symbol.asyncDispose]?.()
  }

  get #settings(): Settings {
    const { brokerName, clusterName, control, settings = [] } = this.#options
    const { nameServer, controller } = control
    const elected = ['enableControllerMode=true', `controllerAddr=${controller}`]
    return [
      ...[`brokerName=${brokerName}`, `brokerClusterName=${clusterName}`],
      ...(nameServer === undefined ? [] : [`namesrvAddr=${nameServer}`]),
      ...(controller === undefined ? [] : elected),
      ...settings,
    ]
  }

  async #end(name: string, how: keyof Running): Promise<void> {
    const running = this.#running.get(name)
    this.#running.delete(name)
    this.member(name).isRunning = false
    await running?.[how]()
  }
}

/** The arguments of the `agena` command for a member. */
export function brokerWords({ host, port, directory }: Place, settings: Settings): string[] {
  const place = ['--host', host, '--broker-port', `${port}`, '--data', directory]
  // Tests listen beyond loopback only in their own namespaces. Other settings can override this.
  const all = isLoopback(host) ? settings : ['aclEnable=false', ...settings]
  return ['broker', ...place, ...all.flatMap((setting) => ['--set', setting])]
}
