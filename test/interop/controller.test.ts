/**
 * Two brokers of Apache RocketMQ in controller mode, whose master Agena's name server elects: they
 * register, form a set, lose a master, and take it back as a slave.
 */
import { describe, expect, test } from 'vitest'
import { ETCD_MISSING } from '../helpers/etcd-server.ts'
import { EtcdControl } from '../helpers/replicas/etcd-control.ts'
import { brokerName } from './cluster.ts'
import {
  asPeer,
  interopGroup,
  JAVA_ELECTED,
  MESSAGE_COUNT,
  readAll,
  send,
  TEST_TIMEOUT_MS,
} from './elected-group.ts'
import { startJavaBroker } from './java-peers.ts'
import { describeWithJava } from './lane.ts'
import { ownAdmin } from './own-admin.ts'
import { borrowToolbox } from './shared-toolbox.ts'

describe.skipIf(ETCD_MISSING !== '')(`the controller${ETCD_MISSING}`, () => {
  describeWithJava('elects masters for Java', () => {
    test('a killed master is replaced, and returns as a slave', {
      timeout: TEST_TIMEOUT_MS,
    }, async () => {
      await using group = interopGroup(await EtcdControl.start())
      const start = (name: string) => group.start(name, asPeer(startJavaBroker), JAVA_ELECTED)
      await start('first')
      await start('second')
      await group.whenInSync()
      expect(await group.state()).toMatchObject({ masterBrokerId: 1 })
      await send(group, 'before')

      await group.kill('first')
      await send(group, 'after')
      expect(await group.state()).toMatchObject({ masterBrokerId: 2, masterEpoch: 2 })
      expect(await readAll(group, 2 * MESSAGE_COUNT)).toBe(2 * MESSAGE_COUNT)

      await start('first')
      await group.whenInSync()
      expect(await group.state()).toMatchObject({
        inSyncReplicas: [{ brokerId: 1 }, { brokerId: 2 }],
      })
      await using toolbox = await borrowToolbox()
      const words = ['-a', group.controller, '-b', brokerName]
      const shown = await toolbox.admin('getSyncStateSet', '-n', group.nameServer, ...words)
      expect(shown.stdout).toMatch(/#MasterBrokerId\s+2/)
      expect(await ownAdmin(group.nameServer, ['getSyncStateSet', ...words])).toBe(shown.stdout)
    })
  })
})
