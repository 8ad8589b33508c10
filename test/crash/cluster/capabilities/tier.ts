/** A tier: segments leave the disks, the bucket fails, all disks are lost, and no message is. */
import { type Capability, type Operation, operation } from '../capability.ts'
import type { Bucket } from '../servers/bucket.ts'
import type { ElectedGroup } from '../servers/elected-group.ts'
import { BROKER_NAME, CLUSTER_NAME } from '../servers/settings.ts'
import { TOPICS, type World } from '../world.ts'
import { sealSegment, whenDeleted } from './retention.ts'
import { audit } from './topics.ts'

const OUTAGES = ['refuse', 'hang', '503', 'lose-response'] as const

/** Takes the place of retention. The model expires nothing, so every later check reads history. */
export function eviction(world: World<ElectedGroup>): Capability {
  let evictedBelow = 0
  return {
    operations: {
      evict: operation({
        weight: 8,
        choices: { topic: TOPICS },
        async run({ topic: name }) {
          const topic = await world.topic(name)
          await world.send(topic, { kind: 'plain', queueId: 0 })
          evictedBelow = await sealSegment(world)
          await whenDeleted(world, evictedBelow)
          await audit(world, topic)
          return true
        },
      }),
    },
    async quiesce() {
      await whenUploaded(world, world.group.bucket!)
      await whenDeleted(world, evictedBelow, world.group.members)
    },
  }
}

/** Sends and elections continue without the bucket. Afterwards, the master catches up. */
export function bucketOutage(world: World<ElectedGroup>, bucket: Bucket): Operation {
  const { group, findings } = world
  const { proxy } = bucket
  return operation({
    weight: 6,
    choices: { mode: OUTAGES, killsMaster: [false, true] },
    cases: OUTAGES.map((mode, at) => ({ mode, killsMaster: at < 2 })),
    async run({ mode, killsMaster }) {
      // A slave that was away may need the bucket to catch up.
      await group.whenWhole()
      let isAway = false
      // It begins in the middle of an upload.
      proxy.mode = (line) => {
        isAway ||= /^PUT .*manifest/.test(line)
        return isAway ? mode : 'pass'
      }
      await sealSegment(world)
      await findings.insist('upload', async () => isAway || 'nobody replaces the manifest')
      // Retention would delete these now, but they are the only copies.
      const sealedEnd = await sealSegment(world)
      for (const member of group.members) member.ageSegments(sealedEnd)
      if (killsMaster) await (await group.term()).master.stop('SIGKILL')
      await sealSegment(world)
      proxy.mode = 'pass'
      proxy.dropConnections()
      await whenUploaded(world, bucket)
      return true
    },
  })
}

/** Loses all disks, and restores the first member as the manual says. All stay stopped. */
export async function loseAllDisks(world: World<ElectedGroup>, bucket: Bucket): Promise<void> {
  const { group, findings, admin } = world
  world.isQuiet = true
  await whenUploaded(world, bucket)
  // The model allows no loss, so this waits for a moment at which the tier has the whole log.
  await findings.insist('upload', async () => {
    const { endOffset } = (await bucket.manifest())!.progress!
    for (const member of group.members) member.signal('SIGSTOP')
    if (!group.members.some((member) => member.hasRecordAt(endOffset))) return true
    for (const member of group.members) member.signal('SIGCONT')
    return `the log continues after ${endOffset}`
  })
  await Promise.all(group.members.map((member) => member.stop('SIGKILL')))
  for (const member of group.members) member.wipe()
  world.isQuiet = false
  await findings.insist('replacement', async () => {
    const all = { clusterName: CLUSTER_NAME, brokerName: BROKER_NAME }
    await admin.controllers.forgetBrokers(group.controller, all)
    return true
  })
  await bucket.fetchInto(group.members[0]!)
}

/** Waits until the tier has the log and the tables as they are now. */
async function whenUploaded(world: World, bucket: Bucket): Promise<void> {
  const sinceMs = Date.now()
  await world.findings.insist('upload', async () => {
    // The read sends a message. Without a change, the manifest would keep its time.
    const { found } = await world.read(() => bucket.manifest())
    const takenMs = found?.progress?.takenMs ?? 0
    return takenMs > sinceMs || `the last upload is of ${new Date(takenMs).toISOString()}`
  })
}
