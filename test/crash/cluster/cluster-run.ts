/** One run: a new cluster, a schedule, and then each member as the master in turn. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { JavaToolbox } from '../../interop/java-toolbox.ts'
import { type Capability, operation } from './capability.ts'
import type { Deployment } from './deployment.ts'
import { Abort, type Finding, Findings } from './model/findings.ts'
import { formatStep, type Operations, type Step } from './schedule.ts'
import type { Member } from './servers/member.ts'
import { World } from './world.ts'

const KEEPS_FOLDERS = process.env['AGENA_KEEP_SCRATCH'] === '1'

type Hook = 'start' | 'finish' | 'quiesce' | 'onAgreed' | 'resume' | 'exercise' | 'close'

/** The servers of a run, and the capabilities that apply to them, with the faults first. */
export interface Setup<Servers extends Deployment> {
  create(folder: string, findings: Findings): Promise<Servers>
  readonly capabilities: readonly ((world: World<Servers>) => Capability)[]
}

/** Gives the steps one by one. `effective` grows by each step that has taken effect. */
export type Plan = (operations: Operations, effective: readonly Step[]) => Iterable<Step>

export interface RunResult {
  readonly operations: Operations
  /** The steps that began. */
  readonly steps: readonly Step[]
  /** The steps that took effect. */
  readonly effective: readonly Step[]
  readonly findings: readonly Finding[]
  /** The stores, the logs and the trace. It is kept only if there are findings. */
  readonly folder: string
  readonly summary: string
}

export async function runCluster<Servers extends Deployment>(
  setup: Setup<Servers>,
  plan: Plan,
  java: JavaToolbox | undefined,
): Promise<RunResult> {
  const folder = mkdtempSync(join(tmpdir(), 'agena-cluster-'))
  const findings = new Findings(join(folder, 'trace.log'))
  const result = await runIn(setup, folder, findings, plan, java)
  if (result.findings.length === 0 && !KEEPS_FOLDERS) rmSync(folder, { recursive: true })
  return result
}

async function runIn<Servers extends Deployment>(
  setup: Setup<Servers>,
  folder: string,
  findings: Findings,
  plan: Plan,
  java: JavaToolbox | undefined,
): Promise<RunResult> {
  await using group = await setup.create(folder, findings)
  await using world = new World(group, findings, java)
  await using run = new ClusterRun(
    world,
    setup.capabilities.map((make) => make(world)),
  )
  const { operations, steps, effective } = run
  try {
    await run.perform(plan(operations, effective))
  } catch (error) {
    if (!(error instanceof Abort)) throw error
  }
  const { messageCount, duplicateCount } = world.ledger
  const counts = `${messageCount} messages, ${duplicateCount} duplicates`
  const summary = `${steps.length} steps, ${group.terms.length} terms, ${counts}`
  return { operations, steps, effective, findings: [...findings.all], folder, summary }
}

class ClusterRun implements AsyncDisposable {
  readonly operations: Operations
  readonly steps: Step[] = []
  readonly effective: Step[] = []
  readonly #world: World
  readonly #capabilities: readonly Capability[]
  /** The fault in progress. */
  #fault: Promise<void> = Promise.resolve()
  #checkedEpoch = 0

  constructor(world: World, capabilities: readonly Capability[]) {
    this.#world = world
    this.#capabilities = capabilities
    world.beforeFault = async () => {
      for (const capability of capabilities) await capability.beforeFault?.()
    }
    world.loads = capabilities.flatMap((capability) => capability.load?.bind(capability) ?? [])
    const own = {
      pause: operation({
        weight: 2,
        choices: { ms: [200, 1_200] },
        run: ({ ms }) => sleep(ms, true),
      }),
      agree: operation({
        weight: 1,
        isFault: true,
        isExclusive: true,
        choices: {},
        run: () => this.#agree().then(() => true),
      }),
      conclude: operation({
        weight: 0,
        isFault: true,
        isExclusive: true,
        choices: {},
        run: () => this.#conclude(1).then(() => true),
      }),
    }
    const tables = [own, ...this.#capabilities.map(({ operations }) => operations)]
    this.operations = new Map(tables.flatMap((table) => Object.entries(table)))
  }

  async perform(steps: Iterable<Step>): Promise<void> {
    const { group, findings } = this.#world
    findings.trace('start')
    await group.start()
    await this.#world.start()
    await this.#call('start')
    this.#checkedEpoch = (await group.term()).epoch
    for (const step of steps) await this.#step(step)
    await this.#fault
    if (findings.all.length === 0) await this.#conclude(group.members.length - 1)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#world.findings.close()
    await Promise.allSettled([this.#fault])
    await this.#call('close')
  }

  async #step(step: Step): Promise<void> {
    const { findings } = this.#world
    const definition = this.operations.get(step.name)!
    if (definition.isFault === true) await this.#fault
    if (definition.isFault !== true || definition.isExclusive === true) await this.#checkNewMaster()
    // Later steps would only meet the consequences.
    if (findings.all.length > 0) throw new Abort()
    findings.stepCount = this.steps.push(step)
    findings.trace(`step ${findings.stepCount}: ${formatStep(step)}`)
    const running = definition.run(step.chosen).then((hasEffect) => {
      if (hasEffect) this.effective.push(step)
      else findings.trace(`${step.name} had no effect`)
    })
    if (!step.overlaps || definition.isExclusive === true) return running
    this.#fault = running
    // The next fault, or the end of the schedule, awaits it and throws its error.
    running.catch(() => undefined)
  }

  /** Checks each master before later steps overwrite what it may have lost. */
  async #checkNewMaster(): Promise<void> {
    const { epoch } = await this.#world.group.term()
    if (epoch === this.#checkedEpoch) return
    this.#checkedEpoch = epoch
    await this.#check()
  }

  async #check(): Promise<void> {
    await Promise.all(this.#capabilities.map(async (capability) => capability.check?.()))
  }

  /** Waits for everything that was deferred, and lets the next members lead in turn. */
  async #conclude(handoverCount: number): Promise<void> {
    const { group, findings } = this.#world
    findings.trace('finish')
    await this.#call('finish')
    await this.#checkNewMaster()
    await this.#agree()
    const { members } = group
    const first = members.indexOf((await group.term()).master)
    for (let turn = 0; turn <= handoverCount; turn += 1) {
      const member = members[(first + turn) % members.length]!
      findings.trace(`turn of ${member.name}`)
      await group.timeline.during(() => group.elect(member))
      await this.#checkNewMaster()
      await this.#call('exercise')
    }
    await this.#check()
    findings.trace('concluded')
  }

  /** Repairs all faults, and waits until all members report the same state. */
  async #agree(): Promise<void> {
    const { group, findings } = this.#world
    await this.#call('quiesce')
    const isAgreed = await findings.eventually('members-differ', async () => {
      const reports = await Promise.all(group.members.map((member) => this.#report(member)))
      const [first = {}] = reports
      const differing = (group.sharedReports ?? Object.keys(first)).filter((key) => {
        return reports.some((report) => !isDeepStrictEqual(report[key], first[key]))
      })
      const lines = differing.flatMap((key) =>
        group.members.map(
          ({ name }, at) => `${key} on ${name}: ${JSON.stringify(reports[at]![key])}`,
        ),
      )
      return lines.length === 0 || `\n${lines.join('\n')}`
    })
    if (isAgreed === true) {
      const memory = group.members.map((member) => `${member.name} ${member.memoryMib} MiB`)
      findings.trace(`all members agree; memory: ${memory.join(', ')}`)
      group.timeline.noteAgreement()
      await this.#call('onAgreed')
    }
    await this.#call('resume')
  }

  async #report(member: Member): Promise<Record<string, unknown>> {
    const report = {}
    for (const one of this.#capabilities) Object.assign(report, await one.report?.(member))
    return report
  }

  async #call(hook: Hook): Promise<void> {
    for (const capability of this.#capabilities) await capability[hook]?.()
  }
}
