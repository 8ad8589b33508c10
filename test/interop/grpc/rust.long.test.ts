/**
 * Goal: Apache's client for Rust, which ends all transactions at its endpoint, works on shards.
 * Method: `rust/`, as a least-privileged user. The shards have no user of their own.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { packageRoot } from '../../../scripts/package-root.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { CLUSTER, ROOT_SETTING, RunningShards } from '../../net/cli/shards/running-shards.ts'
import { GrpcClient } from '../../net/grpc/grpc-client.ts'

const run = promisify(execFile)

const TARGET = join(packageRoot, 'node_modules/.cache/agena/grpc-clients/rust')
const BUILD_MS = 1_500_000
const RUN_MS = 150_000
const SETTINGS = [ROOT_SETTING, 'accessControl=enforce', 'transactionCheckInterval=1000']
const MISSING = await run('cargo', ['--version']).then(
  () => '',
  () => ' (skipped: no cargo)',
)

test.skipIf(MISSING !== '')(
  `the Rust client ends its transactions on both shards${MISSING}`,
  { timeout: BUILD_MS + 2 * RUN_MS },
  async () => {
    const cwd = join(packageRoot, 'test/interop/grpc/rust')
    const build = ['cargo', 'build', '--quiet', '--target-dir', TARGET]
    await run('nice', ['-n', '19', ...build], { cwd, timeout: BUILD_MS })

    using folder = temporaryFolder('rust')
    const settings = SETTINGS.flatMap((setting) => ['--set', setting])
    await using shards = await RunningShards.start(folder.path, 2, ...settings)
    const admin = (command: string, words: string) =>
      shards.admin(command, ...CLUSTER, ...words.split(' '))
    await admin('updateTopic', '-t Orders -r 2 -w 2 -a +message.type=TRANSACTION')
    await admin('createUser', '-u alice -p secret -t Normal')
    await admin('createAcl', '-s User:alice -r Topic:Orders -a Pub,Sub -d Allow')
    await admin('createAcl', '-s User:alice -r Group:billing -a Sub -d Allow')
    const endpoint = shards.brokers[0]!
    const credentials = { accessKey: 'alice', secretKey: 'secret' }
    using client = new GrpcClient(endpoint, { credentials })
    await expect.poll(async () => (await client.route('Orders')).messageQueues).toHaveLength(4)

    const place = { cwd: folder.path, timeout: RUN_MS }
    const { stdout } = await run(join(TARGET, 'debug/peer'), [endpoint, 'alice', 'secret'], place)
    const kinds = ['checked', 'committed']
    const bodies = kinds.flatMap((kind) => [0, 1, 2, 3].map((index) => `${kind}-${index}`))
    expect(stdout.match(/(?<=^received ).*/gm)?.toSorted()).toEqual(bodies)
    for (const kind of [...kinds, 'rolled-back']) {
      expect(stdout).toMatch(new RegExp(`^sent ${kind} .*@corner-1$`, 'm'))
    }
  },
)
