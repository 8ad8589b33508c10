/** The faults of a single broker. It starts again at once. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ConsumerOffsetTable } from '../../../../net/protocol/consumer-offset.ts'
import { decodeBody, encodeBody } from '../../../../net/protocol/json-shape.ts'
import { verifyStore } from '../../../../workers/recovery/verify-store.ts'
import { offsetFileOf } from '../../kills/saved-offsets.ts'
import { type Capability, operation } from '../capability.ts'
import { LAG_MS } from '../servers/settings.ts'
import type { SingleBroker } from '../servers/single-broker.ts'
import { AUDIT_GROUP, LOAD_TOPIC, SCRATCH_TOPIC, type World } from '../world.ts'
import { offsetsOf } from './groups.ts'
import { rangesOf } from './topics.ts'

type Loaded = World<SingleBroker>

const LOAD_QUEUE_COUNT = 2
/** Between two rounds of a load, so that the quick loads leave time for the others. */
const ROUND_PAUSE_MS = 10
/** Delay level 1 is delivered, and that progress is older than a fault may undo. */
const QUIET_MS = LAG_MS + 2_000
/** Further than any queue gets. */
const FAR_AHEAD = 1_000_000_000

export function kills(world: Loaded): Capability {
  const exclusive = { isFault: true, isExclusive: true }
  return {
    start: async () => {
      await world.topic(LOAD_TOPIC, LOAD_QUEUE_COUNT)
    },
    operations: {
      stop: operation({
        weight: 6,
        isFault: true,
        cases: [{ signal: 'SIGKILL' }, { signal: 'SIGTERM' }],
        // The first is the default. A kill may undo the latest pops, whose receipts are then void.
        choices: { signal: ['SIGTERM', 'SIGKILL', 'SIGKILL'], afterMs: [0, 5, 20, 100] },
        async run({ signal, afterMs }) {
          await world.beforeFault()
          await sleep(afterMs)
          await world.group.restart(signal)
          return true
        },
      }),
      killUnderLoad: operation({
        ...exclusive,
        weight: 12,
        choices: { rounds: [1, 2, 3], afterMs: [0, 3, 10, 30] },
        run: ({ rounds, afterMs }) =>
          killUnderLoad(world, rounds, afterMs, () => world.group.restart('SIGKILL')),
      }),
      killWhenQuiet: operation({
        ...exclusive,
        weight: 1,
        preparation: 'sendDelayed; send; consume',
        choices: {},
        async run() {
          await sleep(QUIET_MS)
          await world.group.restart('SIGKILL')
          return true
        },
      }),
      raiseOffset: operation({ ...exclusive, weight: 1, choices: {}, run: () => raise(world) }),
      findRolled: operation({ ...exclusive, weight: 0, choices: {}, run: () => hasRolled(world) }),
      verifyStore: operation({ ...exclusive, weight: 1, choices: {}, run: () => verify(world) }),
    },
  }
}

/**
 * Runs the loads of all capabilities at once, and kills the broker soon after each has had some
 * acknowledged rounds. @returns whether that interrupted a request
 */
export async function killUnderLoad(
  world: World,
  rounds: number,
  afterMs: number,
  strike: () => Promise<void>,
): Promise<boolean> {
  await world.beforeFault()
  const state = { isOver: false, isInterrupted: false }
  const counts = world.loads.map(() => 0)
  const loads = world.loads.map(async (load, at) => {
    while (!state.isOver) {
      if (await load()) counts[at]! += 1
      else state.isInterrupted ||= state.isOver
      await sleep(ROUND_PAUSE_MS)
    }
  })
  const kill = async (): Promise<void> => {
    await world.findings.insist('load', async () => {
      return counts.every((count) => count >= rounds) || `the loads had ${counts.join()} rounds`
    })
    await sleep(afterMs)
    // A later round would reach the next start, and overwrite what the kill has lost.
    state.isOver = true
    await strike()
  }
  await Promise.all([...loads, kill()]).finally(() => {
    state.isOver = true
  })
  world.findings.trace(`the loads had ${counts.join()} rounds`)
  return state.isInterrupted
}

/** Whether the load has delivered a message that was stored again while it waited. */
async function hasRolled(world: Loaded): Promise<boolean> {
  const { master } = await world.group.term()
  for (let queueOffset = 0; ;) {
    const { messages, next } = await world.pull(master, LOAD_TOPIC, { queueOffset })
    if (messages.some(({ properties }) => properties.has('TIMER_ROLL_TIMES'))) return true
    if (next <= queueOffset) return false
    queueOffset = next
  }
}

/** Puts an offset beyond its queue, as if the log had lost its end. The start has to reduce it. */
async function raise(world: Loaded): Promise<true> {
  const key = `${SCRATCH_TOPIC}@${AUDIT_GROUP}`
  await world.group.restart('SIGKILL', (store) => {
    const table = decodeBody(ConsumerOffsetTable, readFileSync(offsetFileOf(store)))
    table.offsetTable.set(key, new Map([[0, FAR_AHEAD]]))
    writeFileSync(offsetFileOf(store), encodeBody(ConsumerOffsetTable, table))
  })
  // Not `world.read`, which would make the queue longer.
  const { master } = await world.group.term()
  const offset = (await offsetsOf(world, master))[`${key} 0`]
  const [range] = await rangesOf(world, master, SCRATCH_TOPIC)
  if (offset !== range?.maxOffset) {
    world.findings.add('offset-beyond-end', `${key} is at ${offset} of ${range?.maxOffset}`)
  }
  return true
}

/** After a clean stop, the files themselves have to be intact, whatever the broker has served. */
async function verify({ group, findings }: Loaded): Promise<true> {
  await group.restart('SIGTERM', async (store) => {
    if (existsSync(join(store, 'abort'))) findings.add('clean-stop', 'the abort marker is there')
    const { areQueuesVerified, segments, damagedQueues } = await verifyStore(store, { all: true })
    const damages = [...segments.flatMap((segment) => segment.damages), ...damagedQueues]
    if (!areQueuesVerified || damages.length > 0) {
      findings.add('store-corrupt', JSON.stringify({ areQueuesVerified, damages }))
    }
  })
  return true
}
