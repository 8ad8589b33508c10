/** Network partitions of the master. Clients reach every broker throughout. */
import { parseAddress } from '../../../../net/remoting/address.ts'
import type { Operation } from '../capability.ts'
import { attempt } from '../model/findings.ts'
import type { ElectedGroup } from '../servers/elected-group.ts'
import { bothWays, type GroupNetwork, type Link, linkToServer } from '../servers/group-network.ts'
import type { Member } from '../servers/member.ts'
import type { World } from '../world.ts'

/** What the master is cut off from. With `output`, only what it sends to `all` is dropped. */
const CUTS = ['all', 'output', 'slaves', 'slave', 'controller'] as const

type Cut = (typeof CUTS)[number]

export function partitions(
  world: World<ElectedGroup>,
  network: GroupNetwork,
): Operation<{ cut: Cut }> {
  const { group } = world
  return {
    weight: 4,
    choices: { cut: CUTS },
    cases: CUTS.map((cut) => ({ cut })),
    async run({ cut }) {
      await group.whenWhole()
      const { master } = await group.term()
      const slaves = group.members.filter((member) => member !== master)
      const toSlaves = slaves.map(({ name }): Link => [master.name, name])
      const toController = linkToServer(master.name, parseAddress(group.nameServerAddress).port)
      const links = {
        all: [...toSlaves, toController],
        output: [...toSlaves, toController],
        slaves: toSlaves,
        slave: toSlaves.slice(0, 1),
        controller: [toController],
      }[cut]
      world.findings.trace(`the master is ${master.name}`)
      using _partition = network.cut(cut === 'output' ? links : links.flatMap(bothWays))
      if (cut === 'slave') return await whenLeftOut(world, slaves[0]!, master)
      if (cut === 'controller') return await whenLeftOut(world, master, master)
      await Promise.all([expectRejection(world, master), cut !== 'slaves' && group.term(master)])
      return true
    },
  }
}

/**
 * Waits until the controller has lost a member, and the group has acknowledged a send without it.
 * @returns false if a busy machine has caused an election, which makes it another partition
 */
async function whenLeftOut(
  world: World<ElectedGroup>,
  member: Member,
  master: Member,
): Promise<boolean> {
  const { group, findings } = world
  const leads = async () => (await group.term()).master === master
  await findings.insist('partition-unnoticed', async () => {
    return !(await group.isInSync(member)) || !(await leads()) || `${member.name} is still in sync`
  })
  await findings.insist('send', async () => !(await leads()) || world.sendToScratch(master))
  return leads()
}

async function expectRejection(world: World, master: Member): Promise<void> {
  if ((await attempt(() => world.sendToScratch(master))) instanceof Error) return
  const detail = `${master.name} has acknowledged a send while it reached no slave`
  world.findings.add('acknowledged-alone', detail)
}
