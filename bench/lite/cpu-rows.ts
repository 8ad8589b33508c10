/** The rows that compare CPU time per message: with a FIFO topic, RocketMQ, and another build. */

import { join } from 'node:path'
import { freePort } from '../../scripts/java/free-ports.ts'
import { commandLineOf } from '../agena-program.ts'
import { startJava } from '../versus/sides/java.ts'
import { threadsMsOf, warmUpUntilSteady } from '../versus/steady-warm-up.ts'
import { type Channel, CONSUMER_COUNT, FIFO, LITE } from './calls.ts'
import { openGrpcCalls } from './grpc-calls.ts'
import { LiteBroker, openTraffic } from './lite-broker.ts'
import { createChannel, dispatchAgain } from './remoting-calls.ts'
import type { Figures } from './results.ts'
import { type Contender, interleave, note, type Plan } from './rounds.ts'
import { namesOf, Traffic } from './traffic.ts'

const JAVA_SETTINGS = {
  enableLmq: true,
  enableMultiDispatch: true,
  // By default, it rejects sends that have waited for 200 ms, as they do before it is warm.
  brokerFastFailureEnable: false,
  // By default, a consumer with more than 100 ready names gets the others 10 s later.
  maxClientEventCount: 2000,
}
const WARM_UP_STEP_COUNT = 5000
const WARM_UP_WINDOWS = 6

export async function measureRemoting(plan: Plan): Promise<Figures> {
  const names = namesOf(plan.fewNameCount)
  await using broker = await LiteBroker.start(plan.scratch)
  await using lite = await openTraffic(broker, LITE)
  await using fifo = await openTraffic(broker, FIFO)
  const { pid } = broker
  const contenders = { lite: { pid, names, traffic: lite }, fifo: { pid, names, traffic: fifo } }
  return await interleave(contenders, plan)
}

/** One name for each consumer: a response has 32 messages of one queue, as in the FIFO topic. */
export function measureBusyNames(plan: Plan): Promise<Figures> {
  return measureRemoting({ ...plan, fewNameCount: CONSUMER_COUNT })
}

export async function measureRocketMq(plan: Plan): Promise<Figures> {
  const names = namesOf(plan.fewNameCount)
  await using broker = await LiteBroker.start(plan.scratch)
  await using own = await openTraffic(broker, LITE)
  const lite = { pid: broker.pid, names, traffic: own }
  const scratch = join(plan.scratch, 'rocketmq')
  const side = await startJava(
    { scratch, dataDirectory: join(scratch, 'store'), flush: 'async' },
    plan.javaHeap,
    { ...JAVA_SETTINGS, storeType: plan.javaStore },
  )
  await using _side = { [Symbol.asyncDispose]: () => side.kill() }
  await using traffic = await openTraffic({ address: side.broker }, LITE)
  let stallCount = 0
  // RocketMQ can drop a name's event, as when one pop meets it twice. The message then waits for
  // the name's next one, and the last ones of a run have none.
  traffic.onStall = () => {
    stallCount += 1
    console.error('RocketMQ has stalled, and is asked to dispatch again')
    return dispatchAgain(side.broker, LITE)
  }
  const java = { pid: side.brokerPid, names, traffic, processes: side }
  const warmUp = await warmUpJava(java, plan.javaWarmupMs)
  stallCount = 0
  const compiledMs = threadsMsOf(java.pid, 'compilers')
  const figures = { ...warmUp, ...(await interleave({ lite, java }, plan)) }
  note(figures, 'javaCompilingMs', threadsMsOf(java.pid, 'compilers') - compiledMs)
  note(figures, 'javaStallCount', stallCount)
  return figures
}

export async function measureGrpc(plan: Plan): Promise<Figures> {
  const grpcServerPort = await freePort()
  await using broker = await LiteBroker.start(plan.scratch, {
    settings: { enableLmq: true, grpcServerPort },
  })
  const open = async (channel: Channel) => {
    await createChannel(broker.address, channel)
    return new Traffic(await openGrpcCalls(`127.0.0.1:${grpcServerPort}`, channel), channel)
  }
  await using lite = await open(LITE)
  await using fifo = await open(FIFO)
  const both = { pid: broker.pid, names: namesOf(plan.fewNameCount) }
  const contenders = { lite: { ...both, traffic: lite }, fifo: { ...both, traffic: fifo } }
  return await interleave(contenders, plan)
}

/** Lite topics on this build and on another. */
export async function measureRelease(plan: Plan): Promise<Figures> {
  const mainPath = commandLineOf(plan.release!)
  await using own = await LiteBroker.start(plan.scratch)
  await using release = await LiteBroker.start(plan.scratch, { mainPath })
  await using ownTraffic = await openTraffic(own, LITE)
  await using releaseTraffic = await openTraffic(release, LITE)
  const names = namesOf(plan.fewNameCount)
  const contenders = {
    own: { pid: own.pid, names, traffic: ownTraffic },
    release: { pid: release.pid, names, traffic: releaseTraffic },
  }
  return await interleave(contenders, plan)
}

/** A FIFO topic on brokers without `enableLmq`. Each round starts them anew, for their memory. */
export async function measureDisabled(plan: Plan): Promise<Figures> {
  const figures: Figures = {}
  for (let round = 0; round < plan.roundCount; round += 1) {
    const measured = Object.entries(await compareWithRelease({ ...plan, roundCount: 1 }))
    for (const [name, samples] of measured) figures[name] = [...(figures[name] ?? []), ...samples]
  }
  return figures
}

async function compareWithRelease(plan: Plan): Promise<Figures> {
  const mainPath = commandLineOf(plan.release!)
  await using own = await LiteBroker.start(plan.scratch, { settings: {} })
  await using release = await LiteBroker.start(plan.scratch, { settings: {}, mainPath })
  await using ownTraffic = await openTraffic(own, FIFO)
  await using releaseTraffic = await openTraffic(release, FIFO)
  const names = namesOf(plan.fewNameCount)
  const started = { ownStartMib: [own.memoryMib()], releaseStartMib: [release.memoryMib()] }
  const contenders = {
    own: { pid: own.pid, names, traffic: ownTraffic },
    release: { pid: release.pid, names, traffic: releaseTraffic },
  }
  const figures = await interleave(contenders, plan)
  note(figures, 'ownMib', own.memoryMib())
  note(figures, 'releaseMib', release.memoryMib())
  return { ...figures, ...started }
}

async function warmUpJava({ names, pid, traffic }: Contender, firstMs: number): Promise<Figures> {
  const run = async (durationMs: number) => {
    const startMs = performance.now()
    let count = 0
    await traffic.use(names)
    for (; performance.now() - startMs < durationMs; count += WARM_UP_STEP_COUNT) {
      await traffic.run(WARM_UP_STEP_COUNT)
    }
    return { ratePerSecond: (1000 * count) / (performance.now() - startMs) }
  }
  const times = { firstMs, windowMs: firstMs / WARM_UP_WINDOWS }
  const warmUp = await warmUpUntilSteady(run, () => threadsMsOf(pid, 'compilers'), times)
  const figures: Figures = {}
  note(figures, 'javaWarmUpMs', warmUp.warmUpMs!)
  note(figures, 'javaIsSteady', Number(warmUp.isSteady))
  return figures
}
