/** Groups in which brokers or controller are Agena's, and the others are RocketMQ's. */
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { freePort } from '../../scripts/java/free-ports.ts'
import { ETCD_MISSING } from '../helpers/etcd-server.ts'
import { EtcdControl } from '../helpers/replicas/etcd-control.ts'
import { brokerName, clusterName } from './cluster.ts'
import {
  AGENA_ELECTED,
  asPeer,
  interopGroup,
  JAVA_ELECTED,
  logOf,
  MESSAGE_COUNT,
  readAll,
  send,
  TEST_TIMEOUT_MS,
} from './elected-group.ts'
import { startJavaBroker, startJavaNameServer } from './java-peers.ts'
import { describeWithJava, makeScratch } from './lane.ts'
import { ownAdmin } from './own-admin.ts'
import { borrowToolbox } from './shared-toolbox.ts'

describe.skipIf(ETCD_MISSING !== '')(`a group of both brokers${ETCD_MISSING}`, () => {
  describeWithJava('under our controller', () => {
    test('a group of both has one log, whoever leads', { timeout: TEST_TIMEOUT_MS }, async () => {
      await using group = interopGroup(await EtcdControl.start())
      const startAgena = () => group.startBroker('agena', AGENA_ELECTED)
      const startJava = () => group.start('java', asPeer(startJavaBroker), JAVA_ELECTED)
      await startAgena()
      await startJava()
      expect((await group.whenInSync()).master.name).toBe('agena')
      await send(group, 'of Agena')
      await group.kill('agena')
      await send(group, 'of RocketMQ')

      await startAgena()
      expect((await group.whenInSync()).master.name).toBe('java')
      await send(group, 'of both')
      await group.kill('java')
      await send(group, 'of Agena again')
      expect(await readAll(group, 4 * MESSAGE_COUNT)).toBe(4 * MESSAGE_COUNT)

      await startJava()
      await group.whenInSync()
      expect(await logOf(group, 'java')).toEqual(await logOf(group, 'agena'))

      await using toolbox = await borrowToolbox()
      const { nameServer, controller } = group
      const shown = await toolbox.admin('getBrokerEpoch', '-n', nameServer, '-b', brokerName)
      const epochs = shown.stdout.match(/#Epoch: EpochEntry\{.*/g) ?? []
      // Each broker shows its own: an epoch without messages may be missing.
      expect(epochs.length, shown.stdout).toBeGreaterThan(new Set(epochs).size)
      const printed = await ownAdmin(nameServer, ['getBrokerEpoch', '-b', brokerName])
      expect(printed.split('\n').toSorted()).toEqual(shown.stdout.split('\n').toSorted())
      await group.kill('java')
      const words = ['-a', controller, '-bn', brokerName, '-b', '2', '-c', clusterName]
      const cleaned = await toolbox.admin('cleanBrokerMetadata', ...words)
      expect(cleaned.stdout).toContain('success')
      await group.whenInSync()
      expect(await group.state()).toMatchObject({ inSyncReplicas: [{ brokerId: 1 }] })
    })
  })
})

describeWithJava("RocketMQ's controller", () => {
  test('elects masters of Agena brokers', { timeout: TEST_TIMEOUT_MS }, async () => {
    await using scratch = await makeScratch('java-controller')
    const controller = `127.0.0.1:${await freePort()}`
    const settings = {
      enableControllerInNamesrv: 'true',
      controllerDLegerGroup: 'controllers',
      controllerDLegerPeers: `n0-${controller}`,
      controllerDLegerSelfId: 'n0',
      controllerStorePath: join(scratch.path, 'controller'),
    }
    const java = await startJavaNameServer({ scratch: scratch.path, settings })
    const { nameServer } = java
    await using group = interopGroup({
      nameServer,
      controller,
      [Symbol.asyncDispose]: () => java.kill(),
    })
    for (const name of ['first', 'second']) await group.startBroker(name, AGENA_ELECTED)
    expect((await group.whenInSync()).master.name).toBe('first')
    await send(group, 'before')
    await group.kill('first')
    await send(group, 'after')
    expect(await readAll(group, 2 * MESSAGE_COUNT)).toBe(2 * MESSAGE_COUNT)
  })
})
