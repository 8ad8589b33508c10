/** Faults. Between them at most one member is impaired, so that the group can acknowledge. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Capability, operation } from '../capability.ts'
import { isUpgrade } from '../servers/builds.ts'
import type { ElectedGroup } from '../servers/elected-group.ts'
import type { Member } from '../servers/member.ts'
import type { World } from '../world.ts'

const TARGETS = ['master', 'master', 'master', 'slave', 'otherSlave'] as const
const SIGNALS = ['SIGKILL', 'SIGKILL', 'SIGTERM'] as const
const LOSSES = ['wipe', 'repair', 'restore'] as const
/** The highest valid value, and the default. */
const FREE_BYTES_MIN = { full: 2 ** 40, usual: 2 ** 25 }

type Target = (typeof TARGETS)[number]
type Signal = (typeof SIGNALS)[number]
type Loss = (typeof LOSSES)[number]

export function faults(world: World<ElectedGroup>): Capability {
  return new Faults(world)
}

class Faults implements Capability {
  readonly #world: World<ElectedGroup>
  readonly #group: ElectedGroup
  #full: Member | undefined
  /** A member has lost data. Until it has copied it again, the group cannot spare another one. */
  #isRebuilding = false
  /** Its backup has an id that the group forgets. */
  #wiped: Member | undefined

  readonly operations = {
    stop: this.#fault(6, { target: TARGETS, signal: SIGNALS }, async ({ target, signal }) => {
      await (await this.#find(target)).stop(signal)
    }),
    freeze: this.#fault(
      3,
      { target: TARGETS, ms: [1_000, 3_500, 3_500] },
      async ({ target, ms }) => {
        await freeze(await this.#find(target), ms)
      },
    ),
    handOver: this.#fault(2, { target: ['slave', 'otherSlave'] }, async ({ target }) => {
      await this.#group.elect(await this.#find(target))
    }),
    failBack: this.#fault(2, {}, async () => {
      const { master } = await this.#group.term()
      const before = this.#group.terms.findLast((term) => term.master !== master)
      await this.#group.elect(before?.master ?? master)
    }),
    killTwoMasters: this.#fault(2, { gapMs: [0, 30, 300], second: ['kill', 'freeze'] }, (chosen) =>
      this.#killTwoMasters(chosen.gapMs, chosen.second),
    ),
    fillDisk: this.#fault(2, { target: TARGETS }, async ({ target }) => {
      this.#full = await this.#find(target)
      await this.#setFreeBytesMin(this.#full, FREE_BYTES_MIN.full)
    }),
    loseData: this.#fault(3, { target: TARGETS, loss: LOSSES }, async ({ target, loss }) => {
      await this.#group.whenWhole()
      const member = await this.#find(target)
      await member.stop('SIGKILL')
      await this.#lose(member, loss)
    }),
    restartAll: this.#fault(
      3,
      { signal: SIGNALS, first: TARGETS, loss: ['none', 'none', ...LOSSES] },
      ({ signal, first, loss }) => this.#restartAll(signal, first, loss),
    ),
    backUp: this.#fault(1, {}, () => this.start()),
    recover: operation({
      weight: 4,
      isFault: true,
      choices: { byRestart: [false, true] },
      run: async ({ byRestart }) => {
        if (byRestart) await this.#full?.stop('SIGTERM')
        await this.#recover()
        return true
      },
    }),
  }

  constructor(world: World<ElectedGroup>) {
    this.#world = world
    this.#group = world.group
  }

  /** Takes the backups that `restore` uses. */
  async start(): Promise<void> {
    await this.#group.timeline.during(async () => {
      for (const member of this.#group.members) await member.backUp()
    })
  }

  async finish(): Promise<void> {
    await this.#recover()
    if (!isUpgrade) return
    for (const server of [...this.#group.members, this.#group.nameServer]) {
      await this.#group.whenWhole()
      await this.#group.timeline.duringRestart(async () => {
        await server.stop('SIGTERM')
        await server.start()
      })
    }
  }

  async quiesce(): Promise<void> {
    await this.#recover()
    await this.#group.whenWhole()
  }

  /** A fault that begins when the one before it is repaired. */
  #fault<const Chosen extends Record<string, string | number>>(
    weight: number,
    choices: { readonly [Name in keyof Chosen]: readonly Chosen[Name][] },
    inject: (chosen: Chosen) => Promise<void>,
  ) {
    const run = async (chosen: Chosen): Promise<boolean> => {
      await this.#recover()
      await this.#world.beforeFault()
      await this.#group.timeline.during(() => inject(chosen))
      return true
    }
    return operation<Chosen>({ weight, isFault: true, choices, run })
  }

  async #find(target: Target): Promise<Member> {
    const { master } = await this.#group.term()
    const slaves = this.#group.members.filter((member) => member !== master)
    const member = { master, slave: slaves[0]!, otherSlave: slaves[1]! }[target]
    this.#world.findings.trace(`the ${target} is ${member.name}`)
    return member
  }

  async #recover(): Promise<void> {
    if (this.#full?.isRunning === true) {
      await this.#setFreeBytesMin(this.#full, FREE_BYTES_MIN.usual)
    }
    this.#full = undefined
    await this.#start(this.#group.members.filter(({ isRunning }) => !isRunning))
    if (!this.#isRebuilding) return
    await this.#group.forgetReplaced()
    await this.#group.whenWhole()
    this.#isRebuilding = false
    const wiped = this.#wiped
    this.#wiped = undefined
    if (wiped !== undefined) await this.#group.timeline.during(() => wiped.backUp())
  }

  async #start(members: readonly Member[]): Promise<void> {
    if (members.length === 0) return
    this.#world.findings.trace(`starting ${members.map(({ name }) => name).join(', ')}`)
    await this.#group.timeline.duringRestart(async () => {
      await Promise.all(members.map((member) => member.start()))
    })
  }

  async #killTwoMasters(gapMs: number, second: 'kill' | 'freeze'): Promise<void> {
    const first = await this.#find('master')
    await first.stop('SIGKILL')
    const { master } = await this.#group.term(first)
    await sleep(gapMs)
    const fault = second === 'kill' ? master.stop('SIGKILL') : freeze(master, 700)
    await Promise.all([fault, this.#start([first])])
  }

  async #lose(member: Member, loss: Loss): Promise<void> {
    this.#isRebuilding = true
    this.#wiped = loss === 'wipe' ? member : undefined
    if (loss === 'wipe') member.wipe()
    else if (loss === 'repair') await member.loseLog()
    else await member.restore()
  }

  /**
   * Stops the slaves, the master, the name server and etcd. One member starts before the others.
   */
  async #restartAll(signal: Signal, target: Target, loss: Loss | 'none'): Promise<void> {
    const { members, nameServer, etcd } = this.#group
    if (loss !== 'none') await this.#group.whenWhole()
    // Members save only some times per second how far the log is confirmed.
    if (loss === 'restore') await sleep(1_000)
    const first = await this.#find(target)
    const { master } = await this.#group.term()
    await Promise.all(members.filter((one) => one !== master).map((one) => one.stop(signal)))
    await Promise.all([master.stop(signal), nameServer.stop('SIGKILL'), etcd.kill()])
    if (loss !== 'none') await this.#lose(first, loss)
    await Promise.all([etcd.start(), nameServer.start()])
    // It may wait for the others before it is ready.
    const started = this.#start([first])
    await Promise.race([started, sleep(2_000)])
    await Promise.all([started, this.#recover()])
  }

  async #setFreeBytesMin({ address }: Member, bytes: number): Promise<void> {
    await this.#world.findings.insist('admin-request', async () => {
      const settings = new Map([['diskFreeBytesMin', `${bytes}`]])
      await this.#world.admin.brokers.updateConfig(address, settings)
      return true
    })
  }
}

async function freeze(member: Member, ms: number): Promise<void> {
  member.signal('SIGSTOP')
  await sleep(ms)
  member.signal('SIGCONT')
}
