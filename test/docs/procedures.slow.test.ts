/**
 * Goal: the operators' procedures work as the manual prints them.
 * Method: bash runs each line of their blocks, in a network namespace. Variables give servers that
 * belong on different machines their own ports and folders.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, type TestContext, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { findProgram } from '../helpers/server-program.ts'
import { readExpectedStore } from '../helpers/store-fixtures.ts'
import { unpackFolder } from '../helpers/unpack-folder.ts'
import { WITH_ROCKETMQ } from '../interop/migration/guide.ts'
import { hasNamespaces, OperatorHost } from './operator-host.ts'
import { linkPackages } from './snippet-programs.ts'
import { blocksIn } from './snippets.ts'

/** The reason for each block that does not run. */
const NOT_RUN = {
  'README.md: Start': 'builds the clone, and runs the tests',
  'README.zh-CN.md: 快速开始': 'builds the clone, and runs the tests',
  'README.md: Add it to a project': 'needs the registry; the pack suite packs and installs',
  'README.zh-CN.md: 在项目中使用': 'needs the registry; the pack suite packs and installs',
  'admin.md: Shell completion': 'is for three interactive shells; completion/bash tests one',
  'benchmarking.md: Benchmarking': 'measures for minutes',
  'benchmarking.md: Compare two runs': 'needs two such measurements',
  'benchmarking.md: Single loads': 'measures at full load',
  'deployment.md: Install':
    'needs the registry; the pack suite and hosts/archive build and install',
  'deployment.md: systemd': "changes the machine's users and services",
  'deployment.md: Docker': 'needs Docker',
  'deployment.md: Docker Compose': 'needs Docker; interop/compose runs the commands of the file',
  'kubernetes.md: Install': 'needs Kubernetes; deploy/pods runs the commands of the chart',
  'kubernetes.md: Rejected upgrades': 'needs Kubernetes',
  'migration.md: Lite topics and light queues': 'interop/light-store-exchange runs it',
  'migration.md: RocksDB': "has only commands of RocketMQ's distribution",
  ...Object.fromEntries(
    WITH_ROCKETMQ.map((heading) => [`migration.md: ${heading}`, 'interop/migration runs it']),
  ),
  'object-storage.md: Credentials': 'needs the registry',
}
/** The commands of the first run the tests themselves, and the second has a test of its own. */
const OTHER_PAGES = ['docs/contributing.md', 'docs/tutorial.md']

const BLOCKS = ['sh', 'bash', 'zsh', 'fish', 'console']
  .flatMap(blocksIn)
  .filter(({ page }) => !OTHER_PAGES.includes(page))
const POLL = { timeout: 60_000, interval: 300 }
const ETCD_READY = /ready to serve client requests/
const SEND = 'echo hello | agena produce -t Orders --json'
const RECEIVE = 'agena consume -t Orders --from first --count 1'
const placesThatRun = new Set<string>()

test('every shell block runs, or has a reason not to', () => {
  expect(BLOCKS.map(placeOf).sort()).toEqual([...placesThatRun, ...Object.keys(NOT_RUN)].sort())
})

function placeOf({ page, heading }: (typeof BLOCKS)[number]): string {
  return `${page.replace('docs/', '')}: ${heading}`
}

/** A test that gets the commands of the blocks at `places`, and has to run all of them. */
function procedure(
  { places, programs = [] }: { places: string[]; programs?: string[] },
  follow: (host: OperatorHost, ...blocks: string[][]) => Promise<void>,
): (context: TestContext) => Promise<void> {
  for (const place of places) placesThatRun.add(place)
  return async ({ skip, onTestFinished }) => {
    skip(!hasNamespaces, 'no network namespaces here')
    for (const name of programs) skip(findProgram(name) === undefined, `no ${name} here`)
    const blocks = places.map((place) => {
      const { code } = BLOCKS.find((block) => placeOf(block) === place)!
      return code.trim().split(/(?<!\\)\n+/)
    })
    const host = await OperatorHost.start()
    onTestFinished(() => host[Symbol.asyncDispose]())
    await follow(host, ...blocks)
    expect(blocks.flat().filter((command) => !host.history.includes(command))).toEqual([])
  }
}

function settingsAt(place: string): string {
  return blocksIn('properties').find((block) => placeOf(block) === place)!.code
}

/** Machine 1 has the default port. */
function machine(number: number): Record<string, string> {
  return {
    AGENA_LISTEN_PORT: String(10_901 + 10 * number),
    AGENA_STORE_PATH_ROOT_DIR: `store-${number}`,
    AGENA_GRPC_SERVER_ENABLE: 'false',
  }
}

function expectOutput(host: OperatorHost, command: string) {
  return expect.poll(() => host.run(command), POLL)
}

test(
  'new and imported users have their permissions, and no others',
  procedure(
    { places: ['access-control.md: Setup', 'access-control.md: Migrating from RocketMQ 4'] },
    async (host, setup, [dryRun, realRun]) => {
      const as = (name: string, key: string) => ({ AGENA_ACCESS_KEY: name, AGENA_SECRET_KEY: key })
      host.write('broker.conf', `${settingsAt('access-control.md: Setup')}aclEnable=true`)
      await host.serve('agena standalone -c broker.conf')
      expect(await host.run(setup)).toMatch(/Group:billing.*hello$/s)
      const letter = host.run('echo x | agena produce -t Letters', as('alice', 'alice-password'))
      await expect(letter).rejects.toThrow('alice may not Pub')

      host.placeholders = { '/opt/rocketmq': '.' }
      const account = '{ accessKey: shop, secretKey: secret, topicPerms: [Orders=PUB] }'
      host.write('conf/plain_acl.yml', `accounts: [${account}]`)
      expect(await host.run(dryRun!, as('admin', 'change-me'))).toContain('would create the user')
      expect(await host.run(realRun!, as('admin', 'change-me'))).toContain('created the user shop')
      await host.run(SEND, as('shop', 'secret'))
    },
  ),
)

test(
  'a lite topic is created, consumed, inspected and given an expiration',
  procedure(
    {
      places: ['Send and consume', "Agena's client", 'Lag', 'Start offsets', 'Expiry'].map(
        (heading) => `lite-topics.md: ${heading}`,
      ),
    },
    async (host, setup, messages, lag, reset, expiry) => {
      await host.serve('agena standalone --set enableLmq=true')
      await host.run(setup)
      expect(await host.run(messages)).toBe('hello')
      expect(await host.run(lag)).toMatch(/\s0\s+1\s/)
      await host.run(reset)
      expect(await host.run(lag)).toContain('Total Lag Count: 1')
      await host.run(expiry)
      expect(await host.run('agena admin getParentTopicInfo -p Chats')).toContain('1440')
    },
  ),
)

test(
  'a catch-up gets a rate limit, and loses it again',
  procedure({ places: ['operating.md: Catching up'] }, async (host, [limit, remove, list]) => {
    await host.serve('agena standalone')
    await host.run(limit!)
    expect(await host.run(list!)).toMatch(/Group:billing.*\(2000\)/)
    await host.run(remove!)
    expect(await host.run(list!)).not.toContain('billing')
  }),
)

test(
  'a recipe: a worker gets the messages of a key in order',
  procedure(
    { places: ['recipes.md: Order per key with a pool of workers'] },
    async (host, setup) => {
      const { code, shown } = blocksIn('ts').find(({ page }) => page === 'docs/recipes.md')!
      await host.serve('agena standalone --set enableLmq=true')
      await host.run(setup)
      linkPackages(host.path('.'))
      writeFileSync(host.path('worker.mts'), code)
      const worker = await host.serve(`${process.execPath} worker.mts`, {}, /paid\n/)
      expect(worker.stdout.trim().split('\n')).toEqual(shown)
    },
  ),
)

test(
  'a recipe: a canary starts where its group is, and takes no message from it',
  procedure({ places: ['recipes.md: Canary release of a consumer'] }, async (host, canary) => {
    const consume = 'agena consume -t Orders -g billing --from first --count 1'
    const send = (body: string) => `echo ${body} | agena produce -t Orders --tags paid`
    await host.serve('agena standalone')
    await host.run([send('old'), consume, send('new')])
    const shown = await host.run(canary)
    expect(shown).toMatch(/^new$.*^billing-canary +Orders +0 /ms)
    expect(shown).not.toMatch(/^old$/m)
    expect(await host.run(consume)).toBe('new')
  }),
)

test(
  'a recipe: one pipeline copies a topic to another cluster',
  procedure({ places: ['recipes.md: Copying a topic'] }, async (host, copy) => {
    const servers = { SOURCE: '127.0.0.1:9876', TARGET: '127.0.0.1:9886' }
    await host.serve('agena standalone')
    await host.serve('agena standalone --data target --namesrv-port 9886 --broker-port 10931')
    await host.run(SEND)
    await host.run(copy, servers)
    expect(await host.run('agena consume -n "$TARGET" -t Orders --until end', servers)).toBe(
      'hello',
    )
  }),
)

test(
  'a recipe: a group continues after a skipped message',
  procedure({ places: ['recipes.md: Skipping a message'] }, async (host, skip) => {
    const consume = 'agena consume -t Orders -g billing --from first --count 1'
    await host.serve('agena standalone')
    await host.run([
      'agena admin updateTopic -c DefaultCluster -t Orders -r 1 -w 1',
      "printf 'good\\nbad\\nnext' | agena produce -t Orders --sharding-key 1",
      consume,
    ])
    expect(await host.run(skip)).toMatch(/\nbad$/)
    expect(await host.run(consume)).toBe('next')
  }),
)

test(
  'the console and admin commands show and change a cluster',
  procedure(
    {
      places: [
        'console.md: Console',
        'admin.md: Administration',
        'grpc.md: Broadcasting',
        'pop.md: POP consumption',
      ],
      programs: ['jq', 'curl'],
    },
    async (host, [standalone, ownConsole], admin, broadcasting, pop) => {
      host.placeholders = { '10.0.0.1': '127.0.0.1' }
      const server = await host.serve(standalone!)
      await server.printed(/http:\/\/127.0.0.1:8082/)
      await host.serve(ownConsole!, {}, /http:\/\/127.0.0.1:8083/)
      for (const port of [8082, 8083]) {
        expect(await host.run(`curl -f --noproxy '*' 127.0.0.1:${port}`)).toContain('<title>Agena')
      }
      await host.run(SEND)
      const shown = await host.run(admin)
      expect(shown).toMatch(/DefaultCluster .*:10911/)
      expect(shown.split('\n').slice(-4).sort()).toEqual(['0', '0', '0', '1'])
      await host.run([...broadcasting, ...pop])
      await server.stop()
      const saved = (file: string, query: string) =>
        host.run(`jq -r ${query} agena-data/config/${file}.json`)
      expect(
        await saved('subscriptionGroup', '.subscriptionGroupTable.caches.attributes.broadcast'),
      ).toBe('true')
      expect(await saved('messageRequestMode', '.messageRequestModeMap.Orders.billing.mode')).toBe(
        'POP',
      )
    },
  ),
)

test(
  'retention changes, and topics keep their queues',
  procedure(
    {
      places: [
        'retention.md: Keeping them',
        'retention.md: Retention per topic',
        'retention.md: With a tier',
        'admin.md: Removing queues',
      ],
      programs: ['jq'],
    },
    async (host, keep, perTopic, withTier, removeQueues) => {
      const expectTopic = async (name: string, queues: number[], attributes: object) => {
        const query = `.topicConfigTable.${name} | [.readQueueNums, .writeQueueNums, .attributes]`
        const saved = await host.run(`jq '${query}' agena-data/config/topics.json`)
        expect(JSON.parse(saved)).toEqual([...queues, attributes])
      }
      await host.serve('agena standalone --tier ~/archive')
      await host.run('agena admin updateTopic -c DefaultCluster -t Quotes -r 5 -w 3')
      await host.run('agena admin updateTopic -c DefaultCluster -t Audit -r 16 -w 12')
      await expectOutput(host, 'agena admin topicList').toContain('Audit')
      await host.run(keep)
      const settings = await host.run('agena admin getBrokerConfig -c DefaultCluster')
      expect(settings).toMatch(/keepUnconsumedMessages\s*=\s*true/)
      await host.run(perTopic.slice(0, -1))
      await expectTopic('Quotes', [5, 3], { 'reserve.time': '30m' })
      await host.run(perTopic)
      await expectTopic('Quotes', [5, 3], {})
      await host.run(withTier)
      await expectTopic('Audit', [16, 12], { 'reserve.time': '365d' })
      await host.run('agena admin updateTopic -c DefaultCluster -t Orders')
      await host.run('echo one | agena produce -t Orders')
      await host.run('agena consume -t Orders -g billing --count 1')
      await host.run(removeQueues)
      await expectTopic('Orders', [4, 4], {})
    },
  ),
)

test(
  "a broker serves RocketMQ's store",
  procedure({ places: ['migration.md: Taking over a store'] }, async (host, [named, inHome]) => {
    await unpackFolder(
      join(packageRoot, 'test/fixtures/store-5.5.0/broker/store'),
      host.path('store'),
    )
    const { settings, messages } = await readExpectedStore('broker')
    const sizes = Object.entries(settings).map((pair) => pair.join('='))
    const { uniqueKey } = messages[0]!
    await host.serve('agena namesrv')
    for (const [command, folder] of [
      [named, 'storePathRootDir=store'],
      [inHome, ''],
    ]) {
      host.write(
        'broker.conf',
        [...sizes, 'namesrvAddr=127.0.0.1:9876', 'aclEnable=false', folder].join('\n'),
      )
      const broker = await host.serve(command!, { AGENA_MAPPED_FILE_SIZE_COMMIT_LOG: '' })
      await expectOutput(host, 'agena admin printMsg -t Order').toContain(uniqueKey)
      await broker.stop()
    }
  }),
)

test(
  'a converted DLedger store gets a master, with its messages',
  procedure({ places: ['migration.md: DLedger'], programs: ['etcd'] }, async (host, convert) => {
    await unpackFolder(join(packageRoot, 'test/fixtures/store-dledger/store'), host.path('store'))
    const sizes = 'mappedFileSizeCommitLog=65536\nmappedFileSizeTimerLog=53248'
    const group = 'brokerName=raft-a\nenableDLegerCommitLog=true\nnamesrvAddr=127.0.0.1:9876'
    host.write('broker.conf', `${sizes}\n${group}\naclEnable=false`)
    host.placeholders = { '/data/agena': host.path('converted') }
    const env = { AGENA_MAPPED_FILE_SIZE_COMMIT_LOG: '' }
    host.write('conf/plain_acl.yml', 'accounts: [{ accessKey: shop, secretKey: secret }]')
    await host.run(['agena migrate users store --from conf', ...convert], env)
    expect(await host.run('cat /data/agena/agena/access.json')).toContain('shop')
    await host.serve('etcd', {}, ETCD_READY)
    await host.serve('agena namesrv --controller http://127.0.0.1:2379')
    await host.serve('agena broker --host 0.0.0.0 -c /data/agena/broker.conf', env)
    await expectOutput(host, 'agena admin printMsg -t Orders').toContain('raft-39')
  }),
)

test(
  'a slave serves the messages of its killed master',
  procedure({ places: ['replication.md: Master and slave'] }, async (host, [first, second]) => {
    await host.serve('agena namesrv')
    const master = await host.serve(first!, machine(1))
    await host.serve(second!, machine(2))
    await expectOutput(host, SEND).toContain('SEND_OK')
    await expectOutput(host, 'cat store-2/config/topics.json').toContain('Orders')
    await master.stop('SIGKILL')
    await expectOutput(host, RECEIVE).toContain('hello')
  }),
)

test(
  'a slave acts for its killed master',
  procedure(
    { places: ['replication.md: Acting master'], programs: ['jq'] },
    async (host, [nameServer, broker]) => {
      const settingsIn = (comment: string) => comment.match(/\w+=\w+/g)!.join('\n')
      host.write('namesrv.properties', settingsIn(nameServer!))
      host.write('broker.conf', `${settingsIn(broker!)}\nnamesrvAddr=127.0.0.1:9876`)
      await host.serve(nameServer!)
      const master = await host.serve(broker!, machine(1))
      await host.serve(broker!, { ...machine(2), AGENA_BROKER_ROLE: 'SLAVE', AGENA_BROKER_ID: '1' })
      await expectOutput(host, SEND).toContain('SEND_OK')
      await expectOutput(host, 'cat store-2/config/topics.json').toContain('Orders')
      await master.stop('SIGKILL')
      const route = `agena admin topicRoute -t Orders --json | jq '.brokerDatas[].brokerAddrs["0"]'`
      await expectOutput(host, route).toContain(':10921')
    },
  ),
)

test(
  'a group keeps its messages through a failover, and a move to a new controller',
  { timeout: 240_000 },
  procedure(
    {
      places: ['replication.md: Automatic failover', 'replication.md: Moving to a new controller'],
      programs: ['etcd'],
    },
    async (host, [etcd, nameServer, broker], elect) => {
      const startController = async (folder: string) => {
        const url = 'http://0.0.0.0:2379'
        const env = { ETCD_LISTEN_CLIENT_URLS: url, ETCD_ADVERTISE_CLIENT_URLS: url }
        const database = await host.serve(etcd!, { ...env, ETCD_DATA_DIR: folder }, ETCD_READY)
        return [await host.serve(nameServer!), database]
      }
      // A busy machine must not cause a failover of its own.
      const patience = 'controllerHeartBeatTimeoutMills=30000'
      host.write('broker.conf', settingsAt('replication.md: Automatic failover') + patience)
      const start = (number: number) => host.serve(broker!, machine(number))
      const group = 'agena admin getSyncStateSet -a 10.0.0.1:9876 -b orders'
      const allInSync = () => expectOutput(host, group).toMatch(/SyncStateSetNums\s+3/)
      const oldController = await startController('old-etcd')
      const members = [await start(1), await start(2), await start(3)]
      await allInSync()
      await expectOutput(host, 'echo before | agena produce -t Orders --json').toContain('SEND_OK')
      await members[0]!.stop('SIGKILL')
      await expectOutput(host, 'echo after | agena produce -t Orders --json').toContain('SEND_OK')

      const [master, slave] = /MasterAddr.*:10921/.test(await host.run(group)) ? [2, 3] : [3, 2]
      for (const server of [members[slave - 1]!, members[master - 1]!, ...oldController])
        await server.stop()
      await startController('new-etcd')
      // The controller would wait for the slave.
      host.placeholders = {
        HOST: '10.0.0.1',
        CLUSTER: 'DefaultCluster',
        NAME: 'orders',
        ID: `${master}`,
      }
      await Promise.all([start(master), expectOutput(host, elect[0]!).toContain('MasterAddr')])
      for (const number of [slave, 1]) await start(number)
      await allInSync()
      await expectOutput(host, SEND).toContain('SEND_OK')
      await expectOutput(host, 'agena admin printMsg -t Orders').toMatch(
        /^(?=.*BODY: before)(?=.*BODY: after)/s,
      )
    },
  ),
)

test(
  'a controller writes to an etcd with authentication and mutual TLS',
  procedure(
    { places: ['replication.md: etcd'], programs: ['etcd', 'etcdctl', 'openssl'] },
    async (host, commands) => {
      const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
      await host.run([
        `${request} -subj /CN=ca -keyout ca.key -out ca.pem`,
        `${request} -subj /O=agena -CA ca.pem -CAkey ca.key -keyout client.key -out client.pem \
        -addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3`,
      ])
      const etcd = `etcd --{listen,advertise}-client-urls=https://0.0.0.0:2379 --client-cert-auth \
      --cert-file client.pem --key-file client.key --trusted-ca-file ca.pem`
      await host.serve(etcd, {}, ETCD_READY)
      host.placeholders = {
        '//etcd-': '//127.0.0.',
        '…': 'secret',
        // It would ask for the password on a terminal.
        'user add agena': 'user add agena:secret',
      }
      await host.run([...commands.slice(0, -1), 'etcdctl user add root:x', 'etcdctl auth enable'], {
        ETCDCTL_ENDPOINTS: 'https://127.0.0.1:2379',
        ETCDCTL_CACERT: 'ca.pem',
        ETCDCTL_CERT: 'client.pem',
        ETCDCTL_KEY: 'client.key',
      })
      await host.serve(commands.at(-1)!)
      const elected = {
        AGENA_ENABLE_CONTROLLER_MODE: 'true',
        AGENA_CONTROLLER_ADDR: '127.0.0.1:9876',
      }
      await host.serve('agena broker -n 127.0.0.1:9876', elected)
      await expectOutput(host, SEND).toContain('SEND_OK')
    },
  ),
)

test(
  'shards register as masters',
  procedure({ places: ['shards.md: Shards'] }, async (host, [standalone, broker]) => {
    host.placeholders = { '/var/lib/agena': 'data', 'ns1:': '10.0.0.1:', 'ns2:': '10.0.0.2:' }
    const four = await host.serve(standalone!)
    await expectOutput(host, 'agena admin clusterList').toMatch(/:10911.*:10921.*:10931.*:10941/s)
    await four.stop()
    host.write('broker.conf', 'brokerName=orders')
    await host.serve('agena namesrv --host 0.0.0.0 --set accessControl=off')
    // One core keeps the test small on any machine.
    const oneCore = `taskset -pc "$(awk '{ print $39 }' /proc/self/stat)" $$`
    const automatic = await host.serve([oneCore, broker!])
    await expectOutput(host, 'agena admin clusterList').toContain('orders-0')
    await automatic.stop()
  }),
)

test(
  'a trial serves the tier, and an earlier state has a deleted topic',
  procedure(
    {
      places: [
        'tiered-storage.md: Tiered storage',
        'tiered-storage.md: Trials',
        'tiered-storage.md: Earlier states',
      ],
      programs: ['minio'],
    },
    async (host, start, trial, [list, fetch]) => {
      const key = 'only-for-this-test'
      const minio = {
        MINIO_ROOT_USER: key,
        MINIO_ROOT_PASSWORD: key,
        MINIO_UPDATE: 'off',
        MINIO_BROWSER: 'off',
      }
      await host.serve(
        ['mkdir -p s3/bucket', 'minio server --address 127.0.0.1:9000 s3'],
        minio,
        /API: /,
      )
      host.placeholders = {
        '…': key,
        BUCKET: 'bucket',
        'https://s3.example.com': 'http://127.0.0.1:9000',
      }
      const variables = start.slice(0, -1)
      const original = await host.serve(start)
      await host.run(SEND)
      await original.stop()

      const states = await host.run([...variables, list!])
      const drill = await host.serve([...variables, ...trial])
      expect(await host.run(RECEIVE)).toContain('hello')
      await drill.stop()
      expect(await host.run([...variables, list!])).toBe(states)

      host.placeholders['-2h'] = new Date().toISOString()
      const restarted = await host.serve(start)
      await host.run('agena admin deleteTopic -c DefaultCluster -t Orders')
      await restarted.stop()
      await host.run([...variables, fetch!])
      expect(await host.run('agena store export before Orders')).toContain('hello')
    },
  ),
)

test(
  'a backup starts with the copy of its tier, after the original has gone on',
  procedure(
    { places: ['operating.md: Rollback with a tier'] },
    async (host, [backup, copy, rollback]) => {
      for (const commands of [[backup!, copy!], []]) {
        const broker = await host.serve('agena standalone --tier ~/archive')
        await host.run(SEND)
        await broker.stop()
        await host.run(commands)
      }
      await host.serve(rollback!)
      expect(await host.run([RECEIVE, SEND, 'agena health --wait 30s'])).toContain('hello')
    },
  ),
)

test(
  'the certificates give mutual TLS',
  procedure(
    { places: ['tls.md: Certificates and keys'], programs: ['openssl'] },
    async (host, certificates) => {
      await host.run(certificates)
      host.write('broker.conf', settingsAt('tls.md: TLS').replaceAll('/etc/agena/', ''))
      await host.serve('agena standalone -c broker.conf')
      const trust = { AGENA_TLS_CA: 'ca.pem', AGENA_TLS_SERVER_NAME: 'broker.example.com' }
      const identity = { AGENA_TLS_CERT: 'client.pem', AGENA_TLS_KEY: 'client.key' }
      expect(await host.run([SEND, RECEIVE], { ...trust, ...identity })).toContain('hello')
      await expect(host.run('agena admin clusterList', trust)).rejects.toThrow('certificate')
    },
  ),
)
