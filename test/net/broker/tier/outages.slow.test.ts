/** A broker with a real S3 server behind a proxy that fails. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { FaultyProxy } from '../../../../scripts/s3/faulty-proxy.ts'
import { S3_MISSING, type S3Server, startS3Server } from '../../../../scripts/s3/s3-server.ts'
import { newName, sendFields } from '../../../helpers/running-standalone.ts'
import { SmallDisk } from '../../../helpers/small-disk.ts'
import { COMMIT } from '../../../helpers/transactions.ts'
import { until } from '../../../helpers/until.ts'
import { numbered } from '../pop/pop-broker.ts'
import { commit, minOffsetOf } from '../retention/losses.ts'
import { bodies, sendHalf, textsOf, tieredBroker } from './tiered-broker.ts'

describe.skipIf(S3_MISSING !== '')(`while the bucket is away${S3_MISSING}`, () => {
  let server: S3Server
  beforeAll(async () => {
    server = await startS3Server()
  })
  afterAll(() => server?.stop())

  test.each([
    ['its copy of the manifest', false],
    ['a corrupt copy of the manifest', true],
  ])('a broker starts with %s, and moves no consumer', async (_, isCorrupt) => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    await using tiered = await tieredBroker(server.access(newName(), proxy.endpoint))
    const { running } = tiered
    const reader = await running.subscribe()
    await reader.send(bodies(25))
    await commit(reader, 3)
    await tiered.evict()
    await running.broker.close()
    if (isCorrupt) writeFileSync(join(running.folder.path, 'agena/tier.json'), '{')
    proxy.mode = '503'
    await running.open()

    await reader.send(bodies(25, 'later'))
    await expect(tiered.pullAll(reader)).rejects.toThrow(/tier|s3:/)
    expect(await minOffsetOf(reader)).toBe(0)
    expect(await reader.progress()).toMatchObject({ lag: 47 })
    await reader.demand(RequestCode.GET_BROKER_RUNTIME_INFO, {})
    expect(tiered.tier().status.problem?.code).toBe('STORE_TIER_UNAVAILABLE')

    proxy.mode = 'pass'
    await tiered.evict()
    expect(textsOf(await reader.take(47))).toEqual([...bodies(25).slice(3), ...bodies(25, 'later')])
    for (const key of [server.accessKey, server.secretKey])
      expect(running.log.join()).not.toContain(key)
  })

  test('a start does not wait for writes that hang', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    await using tiered = await tieredBroker(server.access(newName(), proxy.endpoint))
    await tiered.running.broker.close()
    proxy.mode = (line) => (line.startsWith('PUT') ? 'hang' : 'pass')
    await tiered.running.open()
    expect(tiered.tier().status.failedUploadCount).toBe(0)
    proxy.mode = 'pass'
    proxy.dropConnections()
  })

  test('local transactions and redeliveries do not wait for those in history', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    await using tiered = await tieredBroker(server.access(newName(), proxy.endpoint))
    const { running } = tiered
    const [reader, old, local] = await Promise.all([1, 2, 3].map(() => running.subscribe()))
    const [open, decided] = [await sendHalf(reader!, 'open'), await sendHalf(reader!, 'decided')]
    await decided(COMMIT)
    for (const group of [old!, local!]) await commit(group, 0)
    await old!.send(numbered(100))
    await old!.take(100, { invisibleTime: 60_000 })
    await tiered.evict()
    await local!.send(['local'])
    await local!.take(1, { invisibleTime: 60_000 })
    const [before, twice] = [await sendHalf(reader!, 'before'), await sendHalf(reader!, 'twice')]
    await twice(COMMIT)
    await running.broker.close()
    proxy.mode = '503'
    await running.open()

    for (const end of [twice, before, await sendHalf(reader!, 'after')]) await end(COMMIT)
    await until(() => running.broker.store.maxQueueOffset(reader!.topic, 0) === 4)
    running.nowMs += 61_000
    expect(textsOf(await local!.take(1))).toEqual(['local'])

    proxy.mode = 'pass'
    for (const end of [decided, open]) await end(COMMIT)
    await until(() => running.broker.store.maxQueueOffset(reader!.topic, 0) >= 5)
    const all = ['decided', 'twice', 'before', 'after', 'open']
    expect(textsOf(await tiered.pullAll(reader!))).toEqual(all)
    expect(await old!.take(100)).toHaveLength(100)
  })

  test('a first start, a stop and a restore outlast it', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    const failNext = (count: number, pattern: RegExp): void => {
      let failedCount = 0
      proxy.mode = (line) => (pattern.test(line) && (failedCount += 1) <= count ? '503' : 'pass')
    }
    failNext(12, /^PUT .*manifests/)
    const access = server.access(newName(), proxy.endpoint)
    await using tiered = await tieredBroker({
      ...access,
      tierIntervalMs: 600_000,
      tierTimeoutMs: 80_000,
    })
    const { running } = tiered
    const reader = await running.subscribe()
    await reader.send(bodies(3))
    failNext(12, /^PUT .*tail/)
    await running.broker.close()
    rmSync(running.folder.path, { recursive: true })
    failNext(6, /^GET .*tail/)
    await running.open()
    expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(3))
  })

  test('a stop that has nothing to upload does not need it', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    const access = server.access(newName(), proxy.endpoint)
    await using tiered = await tieredBroker({ ...access, tierTimeoutMs: 3_600_000 })
    await (await tiered.running.subscribe()).send(bodies(3))
    await tiered.tier().upload()
    proxy.mode = 'refuse'
    await expect(tiered.running.broker.close()).resolves.toBeUndefined()
  })

  test('a segment is uploaded once, however often its manifest fails', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    await using tiered = await tieredBroker(server.access(newName(), proxy.endpoint))
    const reader = await tiered.running.subscribe()
    const uploads: string[] = []
    proxy.mode = (line) => {
      if (/^PUT .*\/log\/0{20}/.test(line)) uploads.push(line)
      const isFailing = uploads.length > 0 && tiered.tier().status.failedUploadCount < 2
      return isFailing && /^PUT .*manifests/.test(line) ? '503' : 'pass'
    }
    await reader.send(bodies(12))
    await tiered.evict()
    expect([uploads.length, tiered.tier().status.failedUploadCount]).toEqual([1, 2])
  })

  test.each(['hang', 'deny'] as const)(
    'new messages survive the disk while the upload of a segment meets %s',
    async (mode) => {
      await using proxy = await FaultyProxy.start(server.endpoint)
      const access = server.access(newName(), proxy.endpoint)
      await using tiered = await tieredBroker({ ...access, tierGraceMs: 0 })
      const { running, tier } = tiered
      const reader = await running.subscribe()
      proxy.mode = (line) => (/^PUT .*\/log\//.test(line) ? mode : 'pass')
      for (const body of bodies(13)) {
        await reader.send([body])
        await until(() => tier().status.lagBytes === 0)
      }
      expect(tier().status).toMatchObject({ segmentCount: 0, localOffset: 0 })
      await running.broker.close()
      rmSync(running.folder.path, { recursive: true })
      proxy.mode = 'pass'
      await running.open()
      await tiered.evict()
      expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(13))
    },
  )

  test('an idle broker writes nothing, and failing listings fail no upload', async () => {
    await using proxy = await FaultyProxy.start(server.endpoint)
    const access = server.access(newName(), proxy.endpoint)
    await using tiered = await tieredBroker({ ...access, tierIntervalMs: 10 })
    const reader = await tiered.running.subscribe()
    await reader.send(bodies(12))
    await tiered.evict()
    for (const _ of [1, 2]) await tiered.tier().upload()
    const lines: string[] = []
    proxy.mode = (line) => {
      lines.push(line)
      return 'pass'
    }
    await until(() => lines.filter((line) => /^GET .*lease\/\d/.test(line)).length > 2)
    expect(lines.filter((line) => !/^(GET|HEAD) /.test(line))).toEqual([])

    proxy.mode = (line) => (line.includes('list-type') ? 'error-body' : 'pass')
    await until(() => tiered.tier().status.problem !== undefined)
    await reader.send(bodies(12))
    await tiered.evict()
    expect(tiered.tier().status.failedUploadCount).toBe(0)
  })

  test.each([/^DELETE .*\/manifests\//, /^DELETE .*\/tail\//, /^GET .*uploads=/])(
    'a failing %s stops no other deletion',
    async (pattern) => {
      await using proxy = await FaultyProxy.start(server.endpoint)
      const access = server.access(newName(), proxy.endpoint)
      await using tiered = await tieredBroker({ ...access, tierGraceMs: 0 })
      const reader = await tiered.running.subscribe()
      let [isFailing, isSwept] = [false, false]
      proxy.mode = (line) => {
        isSwept ||= isFailing && /^DELETE .*\/tables\//.test(line)
        isFailing ||= pattern.test(line)
        return pattern.test(line) ? 'deny' : 'pass'
      }
      await until(async () => {
        await reader.send(['x'])
        await commit(reader, tiered.running.broker.store.maxQueueOffset(reader.topic, 0))
        await tiered.tier().upload()
        return isSwept
      })
      await expect.poll(() => tiered.tier().status.problem?.message).toContain('AccessDenied')
    },
  )

  test('new keys are used without a restart', async () => {
    await using tiered = await tieredBroker(server.access(newName()))
    const { broker } = tiered.running
    const reader = await tiered.running.subscribe()
    await reader.send(bodies(12))
    await tiered.evict()
    await broker.configure({ store: { tierSecretKey: 'revoked' } })
    await expect(tiered.tier().upload()).rejects.toThrow('403')
    await expect(tiered.pullAll(reader)).rejects.toThrow(/tier|s3:/)
    await broker.configure({ store: { tierSecretKey: server.secretKey } })
    await tiered.tier().upload()
    expect(textsOf(await tiered.pullAll(reader))).toEqual(bodies(12))
  })

  test('the disk fills up, sends name the cause, and nothing is lost', async ({ skip }) => {
    using disk = SmallDisk.mount(40)
    if (disk === undefined) return skip('this process may not mount')
    await using proxy = await FaultyProxy.start(server.endpoint)
    const sizes = { segmentBytes: 2 ** 21, diskFreeBytesMin: 2 ** 20, tierLocalBytesMax: 0 }
    await using tiered = await tieredBroker({
      ...server.access(newName(), proxy.endpoint),
      ...sizes,
    })
    const { running } = tiered
    await running.broker.close()
    await running.open(disk.path)
    const reader = await running.subscribe()
    let count = 0
    const send = async () => {
      const body = Buffer.from(`${count}`.padEnd(400_000))
      const response = await reader.ask(RequestCode.SEND_MESSAGE_V2, sendFields(reader.topic), body)
      if (response.code === 0) count += 1
      return response.remark ?? ''
    }
    proxy.mode = 'refuse'
    await until(async () => /not in the tier yet: .*s3:/.test(await send()))
    disk.fill()
    proxy.mode = 'pass'
    await until(() => send().then(() => count >= 150))
    const found = textsOf(await tiered.pullAll(reader)).map(Number)
    expect(found).toEqual(Array.from({ length: count }, (_, index) => index))
  })
})
