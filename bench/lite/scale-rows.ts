/** The rows with many names: under load, idle, after a kill or failover, while they expire. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { systemErrorCode } from '../../engine/base/errors.ts'
import { KIB, MIB } from '../../engine/base/units.ts'
import { ProcessMeter } from '../../net/cli/load/broker-process.ts'
import { Producer } from '../../net/client/index.ts'
import { decodeBody } from '../../net/protocol/json-shape.ts'
import { BrokerLiteInfo } from '../../net/protocol/lite-topic.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { RemotingClient } from '../../net/remoting/remoting-client.ts'
import { createRequest } from '../../net/remoting/remoting-command.ts'
import { BenchGroup, FIRST_MEMBER } from '../failover/bench-group.ts'
import { LITE } from './calls.ts'
import { copyStore, LiteBroker, openTraffic } from './lite-broker.ts'
import { RemotingCalls } from './remoting-calls.ts'
import type { Figures } from './results.ts'
import { interleave, note, type Plan } from './rounds.ts'
import { namesOf, sendAll } from './traffic.ts'

/** So many more names make the broker save its table of names once. */
const ADDED_SHARE = 1 / 8
const TIMEOUT_MS = 60_000
const SAMPLE_COUNT = 10
/** Segments are deleted as soon as they are complete and consumed, so that the log levels off. */
const SHORT_RETENTION = {
  enableLmq: true,
  mappedFileSizeCommitLog: 64 * MIB,
  fileReservedTime: 0,
  keepUnconsumedMessages: true,
  deleteWhen: Array.from({ length: 24 }, (_, hour) => String(hour).padStart(2, '0')).join(';'),
  cleanResourceInterval: 1000,
}

export async function measureMillion(plan: Plan): Promise<Figures> {
  await using many = await LiteBroker.start(plan.scratch, { store: await filledStore(plan) })
  await using few = await LiteBroker.start(plan.scratch)
  const figures = await underLoad(few, many, plan)
  // The broker examines its names once more after the last change.
  await sleep(plan.idleMs)
  await Promise.all([
    watchIdle(figures, 'few', few, plan.idleMs / 2),
    watchIdle(figures, 'many', many, plan.idleMs / 2),
  ])
  for (let count = 0; count < plan.killCount; count += 1) {
    note(figures, 'startMs', await startAfterKill(many, plan))
  }
  return figures
}

/** A store in which the group has consumed one message of each name. It is created only once. */
async function filledStore({ dataFolder, manyNameCount, scratch }: Plan): Promise<string> {
  const store = join(dataFolder, `names-${manyNameCount}`)
  if (existsSync(store)) return store
  await using broker = await LiteBroker.start(scratch)
  await using traffic = await openTraffic(broker, LITE)
  await traffic.create(manyNameCount)
  await broker.saveAs(store)
  return store
}

/** Kills a broker after a load. @returns the time from its start until it acknowledges a send */
async function startAfterKill(broker: LiteBroker, plan: Plan): Promise<number> {
  const names = namesOf(plan.activeNameCount, plan.manyNameCount)
  const before = new RemotingCalls(broker.address, LITE)
  await sendAll(before, names, plan.messageCount)
  await broker.kill()
  await before.close()
  const startMs = performance.now()
  await broker.restart()
  const after = new RemotingCalls(broker.address, LITE)
  await after.send(0, names[0]!, 0)
  const durationMs = performance.now() - startMs
  await after.close()
  return durationMs
}

async function underLoad(few: LiteBroker, many: LiteBroker, plan: Plan): Promise<Figures> {
  await using fewTraffic = await openTraffic(few, LITE)
  await using manyTraffic = await openTraffic(many, LITE)
  const figures: Figures = {}
  const create = () => manyTraffic.create(plan.manyNameCount * ADDED_SHARE, plan.manyNameCount)
  note(figures, 'creationHoldMs', await many.longestHoldMs(create))
  note(figures, 'createdMib', many.memoryMib())
  const names = namesOf(plan.activeNameCount, plan.manyNameCount)
  const contenders = {
    few: { pid: few.pid, traffic: fewTraffic, names: namesOf(plan.fewNameCount) },
    many: { pid: many.pid, traffic: manyTraffic, names },
  }
  Object.assign(figures, await interleave(contenders, plan))
  note(figures, 'fewMib', few.memoryMib())
  note(figures, 'manyMib', many.memoryMib())
  // The probe costs CPU time, so it has a load of its own.
  const run = () => manyTraffic.run(2 * plan.messageCount)
  note(figures, 'holdMs', await many.longestHoldMs(run))
  return figures
}

async function watchIdle(figures: Figures, name: string, broker: LiteBroker, durationMs: number) {
  const meter = new ProcessMeter([broker.pid])
  const startBytes = broker.writtenBytes()
  await sleep(durationMs)
  const seconds = durationMs / 1000
  note(figures, `${name}IdleMsPerSecond`, meter.usedUs() / 1000 / seconds)
  note(figures, `${name}IdleKibPerSecond`, (broker.writtenBytes() - startBytes) / KIB / seconds)
}

/** The time until the master of a group of three is replaced, and a send is acknowledged. */
export async function measureFailover(plan: Plan): Promise<Figures> {
  const figures: Figures = {}
  const folder = join(plan.scratch, 'group')
  const store = await filledStore(plan)
  // The first member to start becomes the master, and the others copy its log.
  copyStore(store, join(folder, FIRST_MEMBER, 'store'))
  await using group = await BenchGroup.start(['enableLmq=true'], folder)
  const retrying = { group: 'probes', sendTimeoutMs: TIMEOUT_MS, retryCountMax: 1000 }
  await using producer = await Producer.start({ ...group.clientOptions, ...retrying })
  const message = { topic: LITE.topic, liteTopic: namesOf(1)[0]!, body: 'probe' }
  for (let count = 1; count <= plan.killCount; count += 1) {
    const master = await group.whenSteady()
    await producer.send(message)
    await checkNameCount(master.address, plan.manyNameCount)
    const startMs = performance.now()
    await group.kill(master.name)
    while (!(await isDurable(producer.send(message))));
    note(figures, 'pauseMs', performance.now() - startMs)
    if (count < plan.killCount) await group.startMember(master.name)
  }
  return figures
}

async function checkNameCount(broker: string, count: number): Promise<void> {
  await using client = new RemotingClient()
  const request = createRequest(RequestCode.GET_BROKER_LITE_INFO)
  const { body } = await client.invoke(broker, request, TIMEOUT_MS)
  const { currentLmqNum } = decodeBody(BrokerLiteInfo, body)
  if (currentLmqNum < count) throw new Error(`the master has only ${currentLmqNum} names`)
}

/** Each name gets one message, which is consumed. It is released when retention deletes that. */
export async function measureExpiry(plan: Plan): Promise<Figures> {
  const figures: Figures = {}
  await using broker = await LiteBroker.start(plan.scratch, { settings: SHORT_RETENTION })
  await using traffic = await openTraffic(broker, LITE, ',+lite.topic.expiration=1')
  const stepCount = Math.ceil(plan.expiringNameCount / SAMPLE_COUNT)
  for (let first = 0; first < plan.expiringNameCount; first += stepCount) {
    await traffic.create(stepCount, first)
    note(figures, 'nameCount', first + stepCount)
    note(figures, 'memoryMib', broker.memoryMib())
    note(figures, 'fileCount', broker.files().count)
    note(figures, 'storeMib', broker.files().sizeMib)
    note(figures, 'streamsMib', broker.files(join('agena', 'streams')).sizeMib)
  }
  return figures
}

async function isDurable(sent: Promise<unknown>): Promise<boolean> {
  try {
    await sent
    return true
  } catch (error) {
    if (systemErrorCode(error) === 'CLIENT_SEND_NOT_DURABLE') return false
    throw error
  }
}
