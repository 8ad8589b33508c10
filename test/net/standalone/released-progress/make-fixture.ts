/**
 * Writes test/fixtures/store-agena/VERSION-progress. Run
 * `node dist/test/net/standalone/released-progress/make-fixture.js VERSION` once for each release.
 */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { defaultSubscriptionGroup } from '../../../../net/protocol/subscription-group.ts'
import { packFolder } from '../../../../scripts/pack-folder.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { ackFields } from '../../../helpers/pop-requests.ts'
import { createTopic } from '../../../helpers/popping.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { Deployment } from '../released-state/deployment.ts'
import { FIRST_USER, OLD_PASSWORD, USERS } from '../released-state/fixture.ts'
import { OWN_PROCESSES } from '../released-state/servers.ts'
import {
  ATTEMPT_ID,
  type ExpectedGroup,
  HOUR_MS,
  ORDERLY,
  POP_GROUP,
  PROGRESS_SUFFIX,
  RESET,
} from './fixture.ts'
import { Requests } from './requests.ts'

const LIBRARY_WRITER = fileURLToPath(new URL('library-writer.js', import.meta.url))
/** Brokers save their tables and progress, and slaves copy them, within this time. */
const SAVED_MS = 12_000

async function main(version: string): Promise<void> {
  const target = join(packageRoot, 'test/fixtures/store-agena', version + PROGRESS_SUFFIX)
  if (existsSync(target)) throw new Error(`${target} exists, and must stay as its release wrote it`)
  await Promise.all([
    writeLibrary(join(target, 'library-stopped'), 'SIGTERM'),
    writeLibrary(join(target, 'library-killed'), 'SIGKILL'),
    writeGroup(join(target, 'group-stopped'), 'SIGTERM'),
    writeGroup(join(target, 'group-killed'), 'SIGKILL'),
  ])
}

async function writeLibrary(target: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('progress')
  const { stdout, stderr } = await runAgena([folder.path, signal], { module: LIBRARY_WRITER })
  if (stderr !== '') throw new Error(stderr)
  await packFolder(folder.path, join(target, 'stores'))
  await writeFile(join(target, 'expected.json'), `${stdout.replaceAll('{"topic"', '\n$&')}\n`)
}

/** The slave `behind` ends before the decisions and the pops. */
async function writeGroup(target: string, signal: NodeJS.Signals): Promise<void> {
  using folder = temporaryFolder('progress')
  await using deployment = await Deployment.start({
    servers: OWN_PROCESSES,
    directory: folder.path,
  })
  await deployment.startBroker('master', [FIRST_USER, 'brokerRole=SYNC_MASTER'])
  const master = await deployment.master()
  await deployment.startSlave('slave', 1)
  await deployment.startSlave('behind', 2)
  await deployment.slavesCaughtUp(2)
  const requests = new Requests(deployment, master)
  await prepare(deployment, requests)
  await sleep(SAVED_MS)
  await deployment.stopBroker('behind', signal)
  await decide(deployment, requests)
  const acknowledgement = await pop(requests)
  await sleep(SAVED_MS)
  await requests.send('Invoices', ['last'])
  await deployment.stop(signal)
  for (const name of ['master', 'slave', 'behind']) {
    await packFolder(join(folder.path, name), join(target, 'stores', name))
  }
  const expected: ExpectedGroup = { endedAtMs: Date.now(), acknowledgement }
  await writeFile(join(target, 'expected.json'), `${JSON.stringify(expected, undefined, 2)}\n`)
}

async function prepare(deployment: Deployment, requests: Requests): Promise<void> {
  const { admin } = deployment
  const master = await deployment.master()
  for (const topic of ['Invoices', 'Ledger', 'Books', 'Gone', 'Reborn']) {
    await createTopic(admin, master, topic, 1)
  }
  for (const group of [POP_GROUP, RESET.group, 'dissolved']) {
    await admin.groups.save(master, { ...defaultSubscriptionGroup(group), retryMaxTimes: 2 })
  }
  for (const user of [{ ...USERS.shop, secretKey: OLD_PASSWORD }, USERS.deleted]) {
    const { accessKey: username, secretKey: password } = user
    const kind = { userType: 'Super', userStatus: undefined }
    await admin.access.createUser(master, { username, password, ...kind })
  }
  for (const topic of ['Books', 'Gone', 'Reborn']) {
    await requests.send(topic, ['0', '1', '2', '3', '4', '5'])
    await requests.commit(RESET.group, topic, RESET.committedOffset)
  }
  await requests.commit('dissolved', 'Books', 3)
}

async function decide(deployment: Deployment, requests: Requests): Promise<void> {
  const { admin } = deployment
  const master = await deployment.master()
  for (const topic of ['Gone', 'Reborn']) await admin.topics.deleteOn(master, topic)
  await createTopic(admin, master, 'Reborn', 1)
  await requests.send('Reborn', ['second life'])
  await admin.groups.deleteOn(master, 'dissolved', true)
  await admin.access.deleteUser(master, USERS.deleted.accessKey)
  const { accessKey: username, secretKey: password } = USERS.shop
  const unchanged = { userType: undefined, userStatus: undefined }
  await admin.access.updateUser(master, { ...unchanged, username, password })
  await admin.offsets.set(master, RESET.group, { topic: RESET.topic, queueId: 0 }, RESET.offset)
  const mode = { topic: 'Invoices', consumerGroup: POP_GROUP, mode: 'POP', popShareQueueNum: 0 }
  await requests.ask(RequestCode.SET_MESSAGE_REQUEST_MODE, {}, mode)
}

/** Leaves each message in the state that its body names. */
async function pop(requests: Requests): Promise<ExpectedGroup['acknowledgement']> {
  const failOnce = async (topic: string, more = {}): Promise<void> => {
    const [message] = await requests.take(topic, 1, more)
    await requests.changeInvisibleTime(message!, 0)
  }
  await requests.send('Invoices', ['dead'])
  for (let count = 0; count < 3; count += 1) await failOnce('Invoices')
  await requests.send('Invoices', ['retry in flight'])
  await failOnce('Invoices')
  await requests.take('Invoices', 1)
  const bodies = ['acknowledged first', 'in flight', 'acknowledged', 'acknowledged later']
  await requests.send('Invoices', [...bodies, 'extended', 'retry waiting'])
  const [first, , acknowledged, later, extended, failed] = await requests.take('Invoices', 6)
  await requests.ack(first!, acknowledged!)
  await requests.changeInvisibleTime(extended!, 3 * HOUR_MS)
  await requests.changeInvisibleTime(failed!, 0)
  await requests.send('Invoices', ['new'])

  await requests.send('Ledger', ['acknowledged', 'blocking', 'blocked'])
  await requests.ack(...(await requests.take('Ledger', 1, ORDERLY)))
  await failOnce('Ledger', ORDERLY)
  await requests.take('Ledger', 1, { ...ORDERLY, attemptId: ATTEMPT_ID })
  return ackFields(later!)
}

const [version] = process.argv.slice(2)
if (version === undefined) throw new Error('usage: make-fixture.js VERSION')
await main(version)
