/**
 * Goal: the commands of docs/migration.md lead from RocketMQ to Agena and back. No acknowledged or
 * waiting message is lost, and no user gains access.
 * Method: bash runs them in a network namespace, on two brokers with an application.
 */
import { expect, test } from 'vitest'
import { hasNamespaces } from '../../docs/operator-host.ts'
import { findProgram } from '../../helpers/server-program.ts'
import { describeWithJava } from '../lane.ts'
import { commandsOf } from './guide.ts'
import { as, type Member, Site, untilMatch } from './site.ts'

const LONG = { timeout: 900_000 }
const CONTROLLER = `enableControllerInNamesrv=true
controllerDLegerGroup=g
controllerDLegerPeers=n0-127.0.0.1:9878
controllerDLegerSelfId=n0`
const ELECTED = `enableControllerMode=true
controllerAddr=127.0.0.1:9878
allAckInSyncStateSet=true`

/** @returns the findings of the check */
async function forward(site: Site, member: Member): Promise<string> {
  const check = commandsOf('Checking a broker')
  const [copy, ...afterStop] = commandsOf(`Users of ${site.version}`)
  await expect(site.on(member).run(check)).rejects.toThrow(/BLOCKER.*USERS_DIFFER/)
  const findings = await site.run([copy!, ...check])
  expect(findings).not.toMatch(/ThreadPoolNums|does not support it yet|no such setting/)
  await site.brokers.get(member)!.stop('SIGKILL')
  await site.run(afterStop)
  await site.start(member)
  await site.run(commandsOf('Rolling migration').slice(1))
  await site.addWaitingMessages()
  return findings
}

async function back(site: Site, member: Member): Promise<void> {
  const [check, ...commands] = commandsOf(`Back to ${site.version}`)
  await site.on(member).run(check!)
  await site.brokers.get(member)!.stop()
  for (const command of commands) {
    await (command.startsWith('mqbroker') ? site.start(member, command) : site.run(command))
  }
}

async function changeUsers(site: Site): Promise<void> {
  await site.run([
    'agena admin deleteUser -c DefaultCluster -u revoked',
    'agena admin createUser -c DefaultCluster -u newcomer -p newcomer-password',
    "agena admin createAcl -c DefaultCluster -s User:newcomer -r 'Topic:Ord*' -a Pub -d Allow",
  ])
}

async function expectChangedUsers(site: Site): Promise<void> {
  const send = (user: Record<string, string>, topic = 'Orders') =>
    site.host.run(`echo x | agena produce -t ${topic} --json`, user)
  await untilMatch(() => send(as('newcomer')), 'SEND_OK')
  await expect(send(as('newcomer'), 'Letters')).rejects.toThrow(/permission/)
  await expect(send(as('revoked'))).rejects.toThrow(/No acl config|not found/)
  await expect(send({})).rejects.toThrow(/No accessKey|username cannot be null/)
}

describeWithJava('the migration guide', () => {
  test.runIf(hasNamespaces).for(['4.9', '5'] as const)(
    'moves a pair from %s and back',
    LONG,
    async (version) => {
      const site = await Site.install(version)
      const { host } = site
      host.write('namesrv.conf', 'orderMessageEnable=true')
      const nameServer = await host.serve('mqnamesrv -c namesrv.conf', {}, /boot success/)
      await site.startRocketMq(1, '')
      await site.startRocketMq(2, 'brokerRole=SLAVE\nbrokerId=1')
      await site.startTraffic()
      await site.run([
        'agena admin updateOrderConf -m put -t Orders -v orders:2',
        'agena health --wait 60s',
      ])

      await forward(site, 2)
      await site.shows('cat STORE/config/consumerOffset.json', 'Orders@billing')
      expect(await forward(site, 1)).toMatch(/ORDERED_TOPICS.*MESSAGES_WAITING/s)
      await nameServer.stop('SIGKILL')
      await host.serve(commandsOf('Name servers'))
      await site.shows('agena admin topicRoute -t Orders', /:10911.*:10921.*orders:2/s)
      await host.run('agena admin consumerProgress -g billing', as('shop-app'))
      await changeUsers(site)
      await expect(site.run('agena migrate users STORE --from conf')).rejects.toThrow(
        'STORE_LOCKED',
      )

      await site.addWaitingMessages()
      await back(site, 1)
      await back(site, 2)
      await expectChangedUsers(site)
      await site.addWaitingMessages()
      const retire = commandsOf('Retiring a broker')
      await expect(site.on(1).run(retire[1]!)).rejects.toThrow(/BLOCKER +transactions/)
      const repeated = await site.endTraffic()
      // A killed broker of RocketMQ 5 forgets its last decisions.
      if (version === '4.9') expect(repeated).not.toContain('paid')
      await site.shows(retire, 'no blockers')
    },
  )

  test.runIf(hasNamespaces && findProgram('etcd') !== undefined)(
    'moves a group and its controller, and back',
    LONG,
    async () => {
      const site = await Site.install('5')
      const { host, brokers } = site
      const startController = (folder: string) => {
        host.write('namesrv.conf', `${CONTROLLER}\ncontrollerStorePath=${host.path(folder)}`)
        return host.serve('mqnamesrv -c namesrv.conf', {}, /ControllerManager boot success/)
      }
      let controller = '127.0.0.1:9878'
      const group = () => `agena admin getSyncStateSet -a ${controller} -b orders`
      /** @returns the slave and the master */
      const inSync = async (): Promise<[Member, Member]> => {
        await site.addWaitingMessages()
        await site.shows(group(), /SyncStateSetNums\s+2/)
        return /MasterAddr.*:10911/.test(await site.run(group())) ? [2, 1] : [1, 2]
      }
      const moveTo = async (address: string, members: readonly Member[]) => {
        for (const member of members) await brokers.get(member)!.stop()
        controller = address
        await site.run(`sed -i 's/^controllerAddr=.*/controllerAddr=${address}/' broker-?.conf`)
      }
      const javaController = await startController('first')
      for (const member of [1, 2] as const) await site.startRocketMq(member, ELECTED)
      await site.startTraffic()

      for (const member of await inSync()) {
        expect(await forward(site, member)).toContain('keep the name server')
      }
      const members = await inSync()
      await javaController.stop('SIGKILL')
      await site.shows('agena health -b BROKER || true', 'NO_FAILOVER')
      await moveTo('127.0.0.1:9876', members)
      await host.serve('etcd', {}, /ready to serve client requests/)
      const ownController = await host.serve('agena namesrv --controller http://127.0.0.1:2379')
      await Promise.all(members.map((member) => site.start(member)))
      const [slave, master] = await inSync()
      await changeUsers(site)

      await moveTo('127.0.0.1:9878', [slave, master])
      await ownController.stop()
      await startController('second')
      for (const member of [master, slave]) {
        await site.on(member).run(commandsOf('Back to the controller of RocketMQ'))
        await site.start(member)
      }
      for (const member of await inSync()) {
        await back(site, member)
        await inSync()
      }
      await expectChangedUsers(site)
      await site.endTraffic()
    },
  )
})
