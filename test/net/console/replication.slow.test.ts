/**
 * Goal: metrics, runtime rows and the console report the true state of an elected group.
 * Method: three brokers go through a failover, a return and a lagging slave. The expected values
 * come from the controller's store and from the brokers' logs.
 */
import { expect, test, vi } from 'vitest'
import type { Broker } from '../../../net/broker/broker.ts'
import { NameServer } from '../../../net/namesrv/index.ts'
import { decodeBody } from '../../../net/protocol/json-shape.ts'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { KVTable } from '../../../net/protocol/runtime-info.ts'
import { LogCopier } from '../../../workers/store/log-copier.ts'
import { NAMES } from '../../helpers/broker-group.ts'
import { until } from '../../helpers/until.ts'
import { Trio } from '../broker/role/group-requests.ts'
import { samplesOf } from '../metrics/samples.ts'
import { LiveView } from './live-view.ts'

const WAIT = { timeout: 30_000, interval: 200 }

vi.setConfig({ testTimeout: 120_000 })

/** What the test knows about one member. */
interface Truth {
  readonly name: string
  readonly id: number
  readonly address: string
  readonly isMaster: boolean
  readonly isInSync: boolean
  readonly lagBytes: number
  readonly electionCount: number
}

type Elections = Readonly<Record<string, number>>

/** Reads what a member reports, and says what it should report. */
class Witness {
  readonly #trio: Trio
  readonly #view: LiveView
  readonly #ports = new WeakMap<Broker, number>()

  constructor(trio: Trio, view: LiveView) {
    this.#trio = trio
    this.#view = view
  }

  /** @param elections how many each running member has seen */
  members(elections: Elections): Truth[] {
    const trio = this.#trio
    return Object.entries(elections).map(([name, electionCount]): Truth => {
      const { address, store } = trio.broker(name)
      const lagBytes = trio.broker().store.log.writtenOffset - store.log.writtenOffset
      // The controller assigns ids in the order of the starts.
      const id = NAMES.indexOf(name) + 1
      const state = { isMaster: name === trio.master, isInSync: trio.stored.set.includes(id) }
      return { name, id, address, lagBytes, electionCount, ...state }
    })
  }

  shown({ address }: Truth): object | undefined {
    return this.#view.now.brokers.find((row) => row.address === address)
  }

  async metrics({ name }: Truth): Promise<Record<string, number>> {
    const broker = this.#trio.broker(name)
    const place = { host: '127.0.0.1', port: 0, routeSets: [] }
    const port = this.#ports.get(broker) ?? (await broker.serveWeb(place))
    this.#ports.set(broker, port)
    const samples = samplesOf(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())
    return Object.fromEntries(
      samples
        .filter((sample) => sample.name.startsWith('agena_replica'))
        .map((one) => [`${one.name} ${one.labels['replica'] ?? ''}`.trim(), one.value]),
    )
  }

  series({ electionCount, isMaster }: Truth, slaves: readonly Truth[]): Record<string, number> {
    const { epoch, set } = this.#trio.stored
    const common = {
      agena_replication_master: Number(isMaster),
      agena_replication_epoch: epoch,
      agena_replication_elections_total: electionCount,
    }
    if (!isMaster) return { ...common, agena_replication_master_connected: 1 }
    const ofSlaves = slaves.flatMap(({ id, isInSync, lagBytes }) => [
      [`agena_replica_lag_bytes ${id}`, lagBytes],
      [`agena_replica_in_sync ${id}`, Number(isInSync)],
    ])
    return {
      ...common,
      ...Object.fromEntries(ofSlaves),
      agena_replication_in_sync_replicas: set.length,
      agena_replication_min_in_sync_replicas: 2,
      agena_replication_total_replicas: 3,
    }
  }

  /** Lists are sorted. */
  async rows({ name }: Truth): Promise<Record<string, string>> {
    const { body } = await this.#trio.ask(name, RequestCode.GET_BROKER_RUNTIME_INFO, {})
    const rows = [...decodeBody(KVTable, body).table]
    return Object.fromEntries(rows.map(([key, text]) => [key, text.split(',').sort().join()]))
  }

  expectedRows(member: Truth, slaves: readonly Truth[]): Record<string, string> {
    const { epoch, set } = this.#trio.stored
    const common = {
      replicationBrokerId: String(member.id),
      replicationEpoch: String(epoch),
      replicationElections: String(member.electionCount),
    }
    if (!member.isMaster) {
      return { ...common, replicationRole: 'slave', replicationMasterConnected: 'true' }
    }
    const lags = slaves.map(({ id, lagBytes }) => `${id}=${lagBytes}`)
    return {
      ...common,
      replicationRole: 'master',
      replicationInSyncSet: set.map(String).sort().join(),
      replicationInSyncReplicas: String(set.length),
      replicationMinInSyncReplicas: '2',
      replicationTotalReplicas: '3',
      replicationLagBytes: lags.sort().join(),
    }
  }

  consoleRow({ electionCount, id, isInSync, isMaster, lagBytes }: Truth): object {
    const { epoch, set } = this.#trio.stored
    const inSyncSet = set.toSorted((left, right) => left - right)
    const ofRole = isMaster
      ? { inSyncSet, inSyncCount: set.length, minInSyncCount: 2, replicaCount: 3 }
      : { lagBytes, isInSync, isConnected: true }
    const replication = { epoch, electionCount, ...ofRole }
    return { role: isMaster ? 'master' : 'slave', brokerId: id, missingSinceMs: null, replication }
  }
}

async function check(witness: Witness, elections: Elections): Promise<void> {
  const members = witness.members(elections)
  const slaves = members.filter(({ isMaster }) => !isMaster)
  for (const member of members) {
    await expect.poll(() => witness.metrics(member), WAIT).toEqual(witness.series(member, slaves))
    expect(await witness.rows(member)).toMatchObject(witness.expectedRows(member, slaves))
    await expect.poll(() => witness.shown(member), WAIT).toMatchObject(witness.consoleRow(member))
  }
}

test('role, epoch, in-sync set, replica lag and elections are true across a failover', async () => {
  await using nameServer = await NameServer.start({ port: 0 })
  const address = `127.0.0.1:${nameServer.port}`
  const settings = ['brokerIP1=127.0.0.1', 'totalReplicas=3']
  await using trio = await Trio.start(settings, { nameServer: address })
  await using view = await LiveView.open(address)
  const witness = new Witness(trio, view)
  await check(witness, { one: 0, two: 0, three: 0 })
  await expect
    .poll(() => view.headlines, WAIT)
    .toEqual([expect.stringMatching(/^No problems detected: 3 brokers/)])

  const lost = trio.broker().address
  const killed = await trio.failOver()
  const { master } = trio
  const [slave = ''] = trio.slaves
  await trio.whenWhole()
  await check(witness, { [master]: 1, [slave]: 1 })
  await expect
    .poll(() => view.headlines, WAIT)
    .toEqual([
      `g at ${trio.broker().address} has 2 of 3 replicas in sync.`,
      `g at ${lost} has been missing since ….`,
    ])

  await trio.bringBack(killed)
  const elections = { [master]: 1, [slave]: 1, [killed]: 0 }
  await check(witness, elections)
  await expect
    .poll(() => view.headlines, WAIT)
    .toEqual([expect.stringMatching(/^No problems detected: 3 brokers/)])

  // The slave that receives the next bytes first stays connected, but discards them.
  const add = vi.spyOn(LogCopier.prototype, 'add')
  await trio.send('Orders', 'first')
  const stalled = add.mock.contexts[0]
  add.mockRestore()
  using _discarding = vi.spyOn(stalled as LogCopier, 'add').mockReturnValue(true)
  const sent = trio.send('Orders', '订单'.repeat(1000))
  await until(() => trio.stored.set.length === 2)
  await sent
  await check(witness, elections)
  const lags = view.now.brokers.map(({ replication }) => replication.lagBytes ?? 0)
  expect(Math.max(...lags)).toBeGreaterThan(6000)
})
