/** Retention, which deletes the whole log so far on all members. Queues keep their ends. */
import { type Capability, operation } from '../capability.ts'
import type { Member } from '../servers/member.ts'
import { SEGMENT_BYTES } from '../servers/settings.ts'
import type { World } from '../world.ts'

const FILLER = Buffer.alloc(SEGMENT_BYTES / 3, 'f')

export function retention(world: World): Capability {
  const { ledger } = world
  return {
    operations: {
      expire: operation({
        weight: 2,
        choices: {},
        async run() {
          ledger.expiredBelow = Math.max(ledger.expiredBelow, await sealSegment(world))
          await whenDeleted(world, ledger.expiredBelow)
          return true
        },
      }),
    },
    // Members have copied or restored segments since.
    quiesce: () => whenDeleted(world, ledger.expiredBelow),
  }
}

/** Fills the last segment. @returns its end */
export async function sealSegment(world: World): Promise<number> {
  const { group } = world
  const { found: endOffset } = await world.read((master) => group.logEnd(master))
  const boundary = Math.ceil(endOffset / SEGMENT_BYTES) * SEGMENT_BYTES
  await world.read(async (master) => {
    while ((await group.logEnd(master)) <= boundary) {
      await world.sendToScratch(master, { body: FILLER })
    }
  })
  return boundary
}

/** Ages the segments below an offset on all members. @param awaited @default the master */
export async function whenDeleted(
  { group, findings }: World,
  belowOffset: number,
  awaited?: readonly Member[],
): Promise<void> {
  await findings.eventually('retention', async () => {
    const members = awaited ?? [(await group.term()).master]
    for (const member of group.members) member.ageSegments(belowOffset)
    const keeper = members.find((member) => member.ageSegments(belowOffset) > 0)
    return keeper === undefined || `${keeper.name} keeps old segments`
  })
}
