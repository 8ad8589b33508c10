/**
 * Takes three brokers through every fault while a client sends. It is a program, so that it can run
 * inside their network. It prints the pauses, and the violations to standard error.
 *
 *     node trial-main.js PID_OF_THE_NETWORK'S_OWNER
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Producer, silentLogger } from '../../../net/client/index.ts'
import { isLong } from '../../helpers/crash-lane.ts'
import { EtcdControl } from '../../helpers/replicas/etcd-control.ts'
import { LocalGroup } from '../../helpers/replicas/local-group.ts'
import { asProcess, type BrokerProcess } from '../../helpers/replicas/process-kind.ts'
import { BROKERS, FAULTS, type Fault, OUTSIDE } from './trial-faults.ts'
import { TrialLoad, wait } from './trial-load.ts'
import { TrialNetwork } from './trial-network.ts'

/** The long form measures, with the default timeout. The short one also runs on a busy machine. */
const { trials, gapMs, timeoutMs } = isLong
  ? { trials: 20, gapMs: 4, timeoutMs: 750 }
  : { trials: 1, gapMs: 25, timeoutMs: 2_500 }
/** A fault that must cause no election lasts longer than it takes to notice a dead master. */
const FAULT_MS = Math.max(2_500, timeoutMs + 1_000)

const network = new TrialNetwork([OUTSIDE, ...BROKERS], Number(process.argv[2]))
const control = await EtcdControl.start(network.hostOf(OUTSIDE))
await using group = new LocalGroup({
  control,
  brokerName: 'g',
  clusterName: 'c',
  hostOf: (name) => network.hostOf(name),
  settings: [
    'minInSyncReplicas=2',
    `controllerHeartBeatTimeoutMills=${timeoutMs}`,
    'mappedFileSizeCommitLog=67108864',
    'defaultTopicQueueNums=4',
  ],
})
const processes = new Map<string, BrokerProcess>()

async function startBroker(name: string): Promise<void> {
  processes.set(name, await group.start(name, asProcess({ under: network.under(name) })))
}

/** Waits for the acknowledgement of a message that is sent from now on. */
async function whenAcknowledged(during: string): Promise<void> {
  const nowMs = performance.now()
  await wait(`acknowledgement (${during})`, async () => load.lastSentMs > nowMs || 'sends fail')
}

/** One fault, and the way back. Returns the longest time without an acknowledgement. */
async function tryOut(fault: Fault): Promise<number> {
  const { name, isElection } = fault
  const before = await group.whenInSync()
  await whenAcknowledged(`before: ${name}`)
  const master = before.master.name
  const restart = () => startBroker(master)
  const beganMs = performance.now()
  const end = await fault.begin({
    network,
    control,
    master,
    process: processes.get(master)!,
    restart,
  })
  if (isElection === true) await group.term(before.master)
  else await sleep(FAULT_MS)
  await whenAcknowledged(name)
  const pauseMs = load.longestPauseMs(beganMs)
  await end()
  const { epoch } = await group.whenInSync()
  if (isElection === false && epoch !== before.epoch) console.error(`${name}: an election`)
  return Math.round(pauseMs)
}

await Promise.all(BROKERS.map(startBroker))
await using producer = await Producer.start({
  nameServers: [group.nameServer],
  group: 'P-trials',
  sendTimeoutMs: 10_000,
  retryCountMax: 1000,
  logger: silentLogger,
})
const load = new TrialLoad(producer, gapMs)
const pauses = new Map(FAULTS.map((fault) => [fault, [] as number[]]))
try {
  for (let trial = 0; trial < trials; trial += 1) {
    for (const [fault, times] of pauses) times.push(await tryOut(fault))
  }
} finally {
  await load.stop()
}
console.log(`${load.acknowledged.size} acknowledged; the longest times without that:`)
for (const [{ name }, times] of pauses) {
  console.log(`  ${name}: ${times.sort((left, right) => left - right).join(', ')} ms`)
}
for (const name of BROKERS) {
  for (const difference of await load.differences(group, name)) console.error(difference)
}
