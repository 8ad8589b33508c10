/** The faults of shards, and their growth. */
import { type Capability, operation } from '../capability.ts'
import type { ShardedBroker } from '../servers/sharded-broker.ts'
import { LOAD_TOPIC, type World } from '../world.ts'
import { killUnderLoad } from './kills.ts'

const TARGETS = ['first', 'last', 'all'] as const

export function shardFaults(world: World<ShardedBroker>): Capability {
  const { group } = world
  const kill = (target: (typeof TARGETS)[number]): Promise<void> => {
    if (target === 'all') return group.restart('SIGKILL')
    return group.killShard(target === 'first' ? 0 : group.members.length - 1)
  }
  return {
    start: async () => {
      await world.topic(LOAD_TOPIC, 2)
    },
    operations: {
      killShard: operation({
        weight: 6,
        isFault: true,
        cases: TARGETS.map((target) => ({ target })),
        choices: { target: TARGETS },
        async run({ target }) {
          await world.beforeFault()
          await kill(target)
          return true
        },
      }),
      killUnderLoad: operation({
        weight: 6,
        isFault: true,
        isExclusive: true,
        choices: { target: TARGETS, rounds: [1, 2, 3], afterMs: [0, 3, 10, 30] },
        async run({ target, rounds, afterMs }) {
          await killUnderLoad(world, rounds, afterMs, () => kill(target))
          return true
        },
      }),
      addShard: operation({
        weight: 2,
        isFault: true,
        choices: {},
        run: () => world.beforeFault().then(() => group.addShard()),
      }),
    },
  }
}
