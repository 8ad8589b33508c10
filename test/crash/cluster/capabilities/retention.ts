/** Retention, which deletes the whole log so far on all members. Queues keep their ends. */
import { type Capability, operation } from '../capability.ts'
import { SEGMENT_BYTES } from '../servers/settings.ts'
import type { World } from '../world.ts'

const FILLER = Buffer.alloc(SEGMENT_BYTES / 3, 'f')

export function retention(world: World): Capability {
  const { group, ledger, findings } = world

  async function whenDeleted(): Promise<void> {
    await findings.eventually('retention', async () => {
      const { master } = await group.term()
      for (const member of group.members) member.ageSegments(ledger.expiredBelow)
      return master.ageSegments(ledger.expiredBelow) === 0 || `${master.name} keeps old segments`
    })
  }

  return {
    operations: {
      expire: operation({
        weight: 2,
        choices: {},
        async run() {
          const { found: endOffset } = await world.read((master) => group.logEnd(master))
          const boundary = Math.ceil(endOffset / SEGMENT_BYTES) * SEGMENT_BYTES
          await world.read(async (master) => {
            while ((await group.logEnd(master)) <= boundary) {
              await world.sendToScratch(master, { body: FILLER })
            }
          })
          ledger.expiredBelow = Math.max(ledger.expiredBelow, boundary)
          await whenDeleted()
          return true
        },
      }),
    },
    // Members have copied or restored segments since.
    quiesce: whenDeleted,
  }
}
