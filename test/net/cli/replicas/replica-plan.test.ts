/** A master keeps its settings, and its slaves differ in what has to differ. */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parseBrokerConfig } from '../../../../net/broker/options/broker-config.ts'
import { planCluster, planReplicas } from '../../../../net/cli/replicas/replica-plan.ts'

/** The settings of all brokers, the master first. */
async function settingsOf(plan: ReturnType<typeof planReplicas>) {
  return (await plan).flat().map(({ config }) => config)
}

function configOf(...overrides: string[]) {
  return parseBrokerConfig({
    overrides: ['brokerName=corner', 'storePathRootDir=/data', ...overrides],
  }).config
}

test('slaves have the name of their master, and their own id, ports and directory', async () => {
  const config = configOf('brokerRole=SYNC_MASTER', 'storePathCommitLog=/fast/log')
  const [master, ...slaves] = await settingsOf(planReplicas(config, 2))
  expect(master).toEqual(config)
  expect(slaves).toMatchObject([
    { brokerId: 1, listenPort: 10_921, haListenPort: 10_922, storeDirectory: '/data/replica-1' },
    { brokerId: 2, listenPort: 10_931, haListenPort: 10_932, storeDirectory: '/data/replica-2' },
  ])
  for (const slave of slaves) {
    expect(slave).toMatchObject({ brokerName: 'corner', brokerRole: 'SLAVE', inSyncReplicas: 1 })
    expect(slave.slaveOf).toBe('127.0.0.1:10911')
    expect(slave.store.logDirectories).toBeUndefined()
  }
})

test('with port 0, the master gets a port that stays when it is started again', async () => {
  const [master, slave] = await settingsOf(planReplicas(configOf('listenPort=0'), 1))
  const { listenPort } = master!
  expect(listenPort).toBeGreaterThan(0)
  expect(master?.haListenPort).toBe(listenPort + 1)
  expect(slave?.slaveOf).toBe(`127.0.0.1:${listenPort}`)
})

test.each([0, 1, 8, 10, 21])(
  'with port 0, a port in use at distance %i is avoided',
  async (step) => {
    const plan = () => settingsOf(planCluster(configOf('listenPort=0', 'bindAddress=127.0.0.1'), 3))
    const random = vi.spyOn(Math, 'random').mockReturnValue(0.5)
    onTestFinished(() => random.mockRestore())
    const { listenPort } = (await plan())[0]!
    const other = createServer().listen(listenPort + step, '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening')
    random.mockReturnValueOnce(0.5).mockReturnValue(0.25)
    expect((await plan())[0]!.listenPort).not.toBe(listenPort)
  },
)

test('a slave gets no slaves, and ports must suffice', async () => {
  const slave = configOf('slaveOf=127.0.0.1:10911', 'listenPort=10921')
  await expect(planReplicas(slave, 1)).rejects.toThrow('starts a master, not a SLAVE')
  await expect(planReplicas(configOf('listenPort=65530'), 1)).rejects.toThrow('leave no room')
})

test('brokers that elect their master are alike, and most must have a message', async () => {
  const brokers = await settingsOf(planCluster(configOf(), 3))
  expect(brokers).toMatchObject([
    { listenPort: 10_911, haListenPort: 10_912, storeDirectory: '/data/broker-1' },
    { listenPort: 10_921, haListenPort: 10_922, storeDirectory: '/data/broker-2' },
    { listenPort: 10_931, haListenPort: 10_932, storeDirectory: '/data/broker-3' },
  ])
  for (const broker of brokers) {
    expect(broker).toMatchObject({ enableControllerMode: true, minInSyncReplicas: 2 })
  }
})
