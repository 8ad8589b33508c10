/**
 * Goal: the POP state and the replicated decisions that an earlier release saved keep their
 * meaning on a master, on its slave, and on a slave that had missed them.
 * Method: this version opens the cases `group-*` of test/fixtures/store-agena/VERSION-progress,
 * with the servers' clocks set relative to the time of the fixture.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { AdminClient } from '../../../../net/client/admin/index.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { ResponseCode } from '../../../../net/protocol/response-code.ts'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { createTopic } from '../../../helpers/popping.ts'
import { pullFields } from '../../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { unpackFolder } from '../../../helpers/unpack-folder.ts'
import { Deployment } from '../released-state/deployment.ts'
import { USERS } from '../released-state/fixture.ts'
import { FixtureClock } from '../released-state/fixture-clock.ts'
import { THIS_PROCESS } from '../released-state/servers.ts'
import {
  ATTEMPT_ID,
  deliveriesOf,
  type ExpectedGroup,
  HOUR_MS,
  ORDERLY,
  POP_GROUP,
  PROGRESS_SUFFIX,
  RESET,
} from './fixture.ts'
import { Requests } from './requests.ts'

const FIXTURES = join(packageRoot, 'test/fixtures/store-agena')
const CASES = readdirSync(FIXTURES).flatMap((name) =>
  name.endsWith(PROGRESS_SUFFIX) ? [`${name}/group-stopped`, `${name}/group-killed`] : [],
)
const MINUTE_MS = 60_000

describe.each(CASES)('the stores of %s', (name) => {
  const text = readFileSync(join(FIXTURES, name, 'expected.json'), 'utf8')
  const expected = JSON.parse(text) as ExpectedGroup
  const deploy = async (directory: string): Promise<Deployment> => {
    await unpackFolder(join(FIXTURES, name, 'stores'), directory)
    return Deployment.start({ servers: THIS_PROCESS, directory })
  }

  test.each(['master', 'slave'])('the %s goes on as master', async (member) => {
    using folder = temporaryFolder('released-progress')
    using clock = new FixtureClock(expected.endedAtMs + MINUTE_MS)
    await using deployment = await deploy(folder.path)
    await deployment.startBroker(member)
    await expectDecisions(deployment)
    await expectPopState(deployment, clock, expected)
  })

  test('the slave that was down gets the decisions that it missed', async () => {
    using folder = temporaryFolder('released-progress')
    using _clock = new FixtureClock(expected.endedAtMs + MINUTE_MS)
    await using deployment = await deploy(folder.path)
    await deployment.startBroker('master', ['brokerRole=SYNC_MASTER'])
    await deployment.startSlave('behind', 2)
    await deployment.slavesCaughtUp(1)
    await createTopic(deployment.admin, await deployment.master(), 'Latest', 1)
    const slave = deployment.addresses.get('behind')!
    const hasLatest = async () => (await deployment.admin.topics.configs(slave)).has('Latest')
    await expect.poll(hasLatest, { timeout: 20_000 }).toBe(true)
    await deployment.stopBroker('behind', 'SIGTERM')
    await deployment.stopBroker('master', 'SIGTERM')
    await deployment.startBroker('behind')
    await expectDecisions(deployment)
  })
})

async function expectDecisions(deployment: Deployment): Promise<void> {
  const master = await deployment.master()
  const requests = new Requests(deployment, master)
  // The changed password signs these requests.
  await using admin = new AdminClient(deployment.clientOptions(USERS.shop))
  const users = await admin.access.users(master)
  expect(new Set(users.map(({ username }) => username))).toEqual(
    new Set(['admin', 'brokers', 'shop']),
  )

  expect((await admin.topics.configs(master)).has('Gone')).toBe(false)
  expect(await requests.read('Reborn')).toEqual(['second life'])
  expect(await requests.committedOffset(RESET.group, 'Reborn')).toBeUndefined()
  const { extFields } = await requests.ask(RequestCode.GET_MAX_OFFSET, {
    topic: 'Gone',
    queueId: 0,
  })
  expect(extFields.get('offset')).toBe('0')
  expect((await admin.groups.configs(master)).has('dissolved')).toBe(false)
  expect(await requests.committedOffset('dissolved', 'Books')).toBeUndefined()

  const { group, topic, committedOffset, offset } = RESET
  await requests.commit(group, topic, committedOffset)
  expect(await requests.committedOffset(group, topic)).toBe(offset)
  const pull = pullFields(topic, { consumerGroup: group, queueOffset: committedOffset })
  await expect(requests.ask(RequestCode.PULL_MESSAGE, pull)).rejects.toMatchObject({
    responseCode: ResponseCode.PULL_OFFSET_MOVED,
  })

  const { body } = await requests.ask(RequestCode.GET_ALL_MESSAGE_REQUEST_MODE, {})
  expect(JSON.parse(body.toString())).toMatchObject({
    messageRequestModeMap: { Invoices: { [POP_GROUP]: { mode: 'POP' } } },
  })
}

/** Each message comes when it is due, and an acknowledged one never. */
async function expectPopState(
  deployment: Deployment,
  clock: FixtureClock,
  expected: ExpectedGroup,
): Promise<void> {
  const requests = new Requests(deployment, await deployment.master())
  const expectOnly = async (topic: string, deliveries: readonly string[], more = {}) => {
    const messages = await requests.take(topic, deliveries.length, more)
    expect(deliveriesOf(messages)).toEqual(deliveries)
    expect(await requests.pop(topic, more)).toEqual([])
    await requests.ack(...messages)
  }
  expect(await requests.read(`%DLQ%${POP_GROUP}`)).toEqual(['dead'])
  await expectOnly('Invoices', ['last #0', 'new #0', 'retry waiting #1'])
  await requests.ask(RequestCode.ACK_MESSAGE, expected.acknowledgement)
  expect(await requests.pop('Ledger', ORDERLY)).toEqual([])
  const repeated = await requests.take('Ledger', 1, { ...ORDERLY, attemptId: ATTEMPT_ID })
  expect(deliveriesOf(repeated)).toEqual(['blocking #0'])
  const { queues: ledger } = await deployment.admin.groups.progress(POP_GROUP, 'Ledger')
  expect(ledger).toMatchObject([{ pop: { oldest: { failedCount: 1 } } }])

  clock.set(expected.endedAtMs + 2 * HOUR_MS)
  await expectOnly('Invoices', ['in flight #1', 'retry in flight #2'])
  await expectOnly('Ledger', ['blocking #0'], ORDERLY)
  await expectOnly('Ledger', ['blocked #0'], ORDERLY)
  clock.set(expected.endedAtMs + 4 * HOUR_MS)
  await expectOnly('Invoices', ['extended #1'])
  const lag = async () => {
    const { queues } = await deployment.admin.groups.progress(POP_GROUP)
    return queues.map(({ brokerOffset, consumerOffset }) => brokerOffset - consumerOffset)
  }
  await expect.poll(lag, { timeout: 20_000 }).toEqual([0, 0, 0])
}
