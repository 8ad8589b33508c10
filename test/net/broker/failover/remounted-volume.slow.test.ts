/**
 * Goal: a crash counts as a loss if the volume of the log was mounted again, and only then.
 * Method: disk images, which are skipped without the right to mount.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BrokerGroup } from '../../../helpers/broker-group.ts'
import { temporaryFolder } from '../../../helpers/temporary-folder.ts'
import { until } from '../../../helpers/until.ts'
import { PopBroker, Subscription } from '../pop/pop-broker.ts'

const LOSS = 'the log may have lost its end'

function mountVolume(type: string) {
  const folder = temporaryFolder('volume')
  const [image, path] = [join(folder.path, 'image'), join(folder.path, 'a volume')]
  mkdirSync(path)
  const format = () => {
    rmSync(image, { force: true })
    writeFileSync(image, '')
    truncateSync(image, 400 * 2 ** 20)
    spawnSync(`/sbin/mkfs.${type}`, ['-q', image])
  }
  format()
  let mountCount = spawnSync('mount', ['-o', 'loop', image, path]).status === 0 ? 1 : 0
  const unmount = () => {
    for (; mountCount > 0; mountCount -= 1) execFileSync('umount', [path])
  }
  const mount = (...words: string[]) => {
    execFileSync('mount', [...words, path])
    mountCount += 1
  }
  return {
    path,
    isMounted: mountCount > 0,
    /** As for a new container. */
    bind: () => mount('--bind', path),
    /** On a new image: the mount namespace of another test may keep the old one mounted. */
    remount: () => {
      using copy = temporaryFolder('copy')
      execFileSync('cp', ['--archive', `${path}/.`, copy.path])
      unmount()
      format()
      mount('-o', 'loop', image)
      execFileSync('cp', ['--archive', `${copy.path}/.`, path])
    },
    [Symbol.dispose]() {
      unmount()
      folder[Symbol.dispose]()
    },
  }
}

test.for(['ext4', 'xfs', 'btrfs'])('a broker with its log on %s', async (type, { skip }) => {
  using volume = mountVolume(type)
  if (!volume.isMounted) skip()
  await using running = await PopBroker.start({
    store: { logDirectories: [join(volume.path, 'log')] },
  })
  const isLoss = async (isCrash: boolean, meanwhile: () => void) => {
    await running.broker.close()
    if (isCrash) writeFileSync(running.broker.store.layout.abort, '')
    meanwhile()
    await running.open()
    return running.log.join().includes(LOSS)
  }
  expect(await isLoss(false, volume.remount)).toBe(false)
  expect(await isLoss(true, volume.bind)).toBe(false)
  expect(await isLoss(true, volume.remount)).toBe(true)
})

test.for(['bind', 'remount'] as const)('a killed group, after a %s', async (change, { skip }) => {
  using volume = mountVolume('ext4')
  if (!volume.isMounted) skip()
  const names = ['one', 'two']
  await using group = await BrokerGroup.start([], { names: [] })
  const start = (name: string) =>
    group.startBroker(name, [`storePathCommitLog=${join(volume.path, name)}`])
  for (const name of names) await start(name)
  await group.whenWhole()
  await new Subscription((...request) => group.ask(group.master, ...request)).send(['one'])
  await Promise.all(names.map((name) => group.kill(name)))
  volume[change]()
  await Promise.all(names.map(start))
  await until(() => group.leaders.length === 1)
  expect(group.log.join().includes(LOSS)).toBe(change === 'remount')
})
