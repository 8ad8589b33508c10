import { join } from 'node:path'
import { afterAll, beforeAll, test } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { makeScratch, type Scratch } from '../lane.ts'
import { Security } from '../security.ts'
import { type Language, languages, obstacleOf, startClientProcess } from './client-programs.ts'
import { Driver } from './driver.ts'
import type { Ending, RestartScenario } from './scenarios/restarts.ts'
import type { Scenario } from './scenarios/scenario.ts'
import { GrpcServer, type ServerKind } from './servers.ts'
import { Stage } from './stage.ts'

/** Includes the downloads of clients and proxy. */
const TIMEOUT_MS = isLong ? 1_800_000 : 600_000

/** Servers and client programs of one test file. Each starts when a test first needs it. */
export class GrpcSuite {
  readonly #servers = new Map<ServerKind, Promise<GrpcServer>>()
  readonly #drivers = new Map<Language, Promise<Driver>>()
  readonly #closers: (() => PromiseLike<void>)[] = []
  #scratch!: Scratch
  #security!: Security
  #nameCount = 0

  constructor() {
    beforeAll(async () => {
      this.#scratch = await makeScratch('grpc')
      this.#security = await Security.open()
    })
    afterAll(async () => {
      await Promise.all(this.#closers.map(async (close) => close()))
      await this.#security[Symbol.asyncDispose]()
      await this.#scratch[Symbol.asyncDispose]()
    })
  }

  /** Declares a test for each scenario, server and client. */
  test(
    scenarios: readonly Scenario[],
    kinds: readonly ServerKind[],
    clients: readonly Language[] = languages,
  ): void {
    const pairs = kinds.flatMap((kind) => clients.map((language) => ({ kind, language })))
    for (const scenario of scenarios) {
      for (const { kind, language } of pairs) {
        if (scenario.appliesTo?.(kind, language) === false) continue
        const obstacle = obstacleOf(language) ?? lackOf(kind)
        const note = obstacle === undefined ? '' : ` [${obstacle}]`
        const options = { timeout: TIMEOUT_MS, skip: obstacle !== undefined }
        test(`${language} ${kind.title} ${scenario.title}${note}`, options, async () => {
          await expectSuccess(scenario, await this.#openStage(kind, language))
        })
      }
    }
  }

  /** Declares a test that takes all clients through restarts. It must have the server alone. */
  testRestart(title: string, kind: ServerKind, scenario: RestartScenario): void {
    const expectRecovery = () => this.#restart(kind, scenario)
    test(`all clients ${title}`, { timeout: TIMEOUT_MS }, () => expectRecovery())
  }

  async #restart(kind: ServerKind, scenario: RestartScenario): Promise<void> {
    const available = languages.filter((language) => obstacleOf(language) === undefined)
    const stages = await Promise.all(available.map((language) => this.#openStage(kind, language)))
    try {
      const restart = barrier(stages.length, (how: Ending) => stages[0]!.server.restart(how))
      await Promise.all(stages.map((stage) => scenario(stage, restart)))
    } catch (error) {
      // Without a broker, closing fails too and would hide the cause.
      await Promise.allSettled(stages.map((stage) => stage[Symbol.asyncDispose]()))
      throw error
    }
    await Promise.all(stages.map((stage) => stage[Symbol.asyncDispose]()))
  }

  async #openStage(kind: ServerKind, language: Language): Promise<Stage> {
    const startDriver = () => this.#startDriver(language)
    if (!this.#servers.has(kind)) this.#servers.set(kind, this.#startServer(kind))
    if (!this.#drivers.has(language)) this.#drivers.set(language, startDriver())
    const started = [this.#servers.get(kind)!, this.#drivers.get(language)!] as const
    const [server, driver] = await Promise.all(started)
    return Stage.open({ name: this.#newName(language), language, server, driver, startDriver })
  }

  async #startServer(kind: ServerKind): Promise<GrpcServer> {
    const scratch = join(this.#scratch.path, this.#newName(kind.broker))
    const server = await GrpcServer.start(kind, scratch, this.#security)
    this.#closers.push(() => server[Symbol.asyncDispose]())
    return server
  }

  async #startDriver(language: Language): Promise<Driver> {
    const scratch = join(this.#scratch.path, this.#newName(language))
    const process = await startClientProcess(language, scratch, this.#security.root.caPath)
    const driver = new Driver(process)
    this.#closers.push(() => driver.kill())
    return driver
  }

  #newName(kind: string): string {
    this.#nameCount += 1
    return `${kind.toLowerCase()}${this.#nameCount}`
  }
}

function lackOf({ balancer }: ServerKind): string | undefined {
  return balancer !== undefined && findProgram(balancer) === undefined
    ? `no ${balancer}`
    : undefined
}

async function expectSuccess(scenario: Scenario, opened: Stage): Promise<void> {
  await using stage = opened
  await scenario.run(stage)
}

/** Runs `action` once for every `count` calls, which all wait for it. */
function barrier<T>(count: number, action: (value: T) => Promise<void>): typeof action {
  let waiting: PromiseWithResolvers<void>[] = []
  return async (value) => {
    const own = Promise.withResolvers<void>()
    if (waiting.push(own) < count) return own.promise
    const all = waiting
    waiting = []
    await action(value)
    for (const one of all) one.resolve()
  }
}
