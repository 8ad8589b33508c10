/**
 * Makes system calls of a broker fail with strace. The broker must not acknowledge messages that it
 * has not stored. It must report the error, serve pulls, and start again without losses.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { canTrace } from '../../bench/counts/broker-trace.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import type { RemotingCommand } from '../../net/remoting/remoting-command.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { KilledBroker, SMALL_FILES } from './kills/killed-broker.ts'

const FIRST_SEGMENT = `commitlog/${'0'.repeat(20)}`
const SECOND_SEGMENT = `agena/making-commitlog-${'1048576'.padStart(20, '0')}`
/** The same segment after it was renamed. */
const SECOND_IN_PLACE = `commitlog/${'1048576'.padStart(20, '0')}`
const THIRD_SEGMENT = `agena/making-commitlog-${'2097152'.padStart(20, '0')}`
/** A segment has room for one such body. */
const LARGE_BODY_BYTES = 600_000
const BODY_BYTES = 10_000
/** More messages than fit in the first segment. */
const SENDS_TO_ROLL = 130
const SENDS_MAX = 400
const RETRY_MS = 50
const ACROSS_MS_MAX = 20_000
/** `syncFlushTimeout`, and the duration of a slow flush. */
const FLUSH_MS_MAX = 300
const SLOW_FLUSH_MS = 2000
const MICROSECONDS = 1000

/** The strace command that makes `call` fail with `error` for the file at `path`. */
function failing(call: string, error: string, path: string, when = '1+'): string[] {
  return injecting(call, `error=${error}`, path, when)
}

/** The strace command that injects `fault` into `call` for the file at `path`. */
function injecting(
  call: string,
  fault: string,
  path: string,
  when: string,
  log = '/dev/null',
): string[] {
  const inject = `inject=${call}:${fault}:when=${when}`
  // With the filter, the kernel stops the broker only at the traced calls.
  const strace = ['strace', '-f', '--seccomp-bpf', '-qq', '-o', log]
  return [...strace, '-e', `trace=${call}`, '-P', path, '-e', inject]
}

/** Sends messages to a broker and records which ones were acknowledged. */
class FailingRun {
  readonly broker: KilledBroker
  readonly acked: { text: string; queueOffset: number }[] = []
  refusedCount = 0
  /** Beginning of the last body. */
  lastText = ''
  #count = 0

  constructor(broker: KilledBroker) {
    this.broker = broker
  }

  async send(bodyBytes = BODY_BYTES): Promise<RemotingCommand> {
    this.#count += 1
    const text = `message ${this.#count} `
    this.lastText = text
    const body = Buffer.from(text.padEnd(bodyBytes, 'x'))
    const answer = await this.broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields('T'), body)
    if (answer.code === ResponseCode.SUCCESS) {
      this.acked.push({ text, queueOffset: Number(answer.extFields.get('queueOffset')) })
    } else {
      this.refusedCount += 1
    }
    return answer
  }

  /** Sends until `count` messages are acknowledged. Some may be refused. */
  async sendAcross(count: number): Promise<void> {
    const endMs = performance.now() + ACROSS_MS_MAX
    for (const end = this.acked.length + count; this.acked.length < end; ) {
      const answer = await this.send()
      if (answer.code === ResponseCode.SUCCESS) continue
      if (performance.now() > endMs) throw new Error(`still refused: ${answer.remark}`)
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
  }

  /** Sends until `happened` resolves. Messages may be refused. */
  async sendUntil(happened: Promise<unknown>): Promise<void> {
    const state = { isOver: false }
    const over = happened.finally(() => {
      state.isOver = true
    })
    while (!state.isOver) {
      const answer = await this.send()
      const pauseMs = answer.code === ResponseCode.SUCCESS ? 0 : RETRY_MS
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
    await over
  }

  async sendUntilRefused(bodyBytes = BODY_BYTES): Promise<RemotingCommand> {
    for (let count = 0; count < SENDS_MAX; count += 1) {
      const answer = await this.send(bodyBytes)
      if (answer.code !== ResponseCode.SUCCESS) return answer
    }
    throw new Error('every send was acknowledged')
  }

  /** Acknowledged messages that are not at their offsets. */
  async missing(broker: KilledBroker): Promise<string[]> {
    const messages = await broker.readAll('T', 0)
    const isServed = ({ text, queueOffset }: { text: string; queueOffset: number }) =>
      messages[queueOffset]?.body.toString().startsWith(text) === true
    return this.acked.filter((one) => !isServed(one)).map(({ text }) => text)
  }
}

describe.skipIf(!canTrace())('a failing system call (skipped without strace)', () => {
  test.each([
    ['fdatasync', 'EIO', 'SYNC_FLUSH', '4+'],
    ['fdatasync', 'ENOSPC', 'SYNC_FLUSH', '4+'],
    ['pwrite64', 'EIO', 'ASYNC_FLUSH', '8+'],
    ['pwrite64', 'EIO', 'SYNC_FLUSH', '8+'],
  ])('%s with %s under %s makes the store read-only', async (call, error, flush, when) => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const settings = [...SMALL_FILES, `flushDiskType=${flush}`]
    // Creates the files first, so that the next start does not write them.
    const before = new FailingRun(await KilledBroker.start(directory, settings))
    for (let count = 0; count < 3; count += 1) await before.send()
    expect((await before.broker.stop()).exitCode).toBe(0)

    const under = failing(call, error, join(directory, FIRST_SEGMENT), when)
    const run = new FailingRun(await KilledBroker.start(directory, settings, { under }))
    try {
      const refused = await run.sendUntilRefused()
      expect(refused.code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(refused.remark).toContain(error)
      // The store stays read-only.
      expect((await run.send()).code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      await run.broker.process.printed(new RegExp(`read-only|${error}`))
      expect(await before.missing(run.broker)).toEqual([])
      expect(await run.missing(run.broker)).toEqual([])
      await run.broker.stop()
    } finally {
      run.broker.end()
    }
    const after = await KilledBroker.start(directory, settings)
    expect(await before.missing(after)).toEqual([])
    expect(await run.missing(after)).toEqual([])
    const again = new FailingRun(after)
    expect((await again.send()).code).toBe(ResponseCode.SUCCESS)
    expect((await after.stop()).exitCode).toBe(0)
  })

  test('an fdatasync longer than syncFlushTimeout still stores the message', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const settings = [
      ...SMALL_FILES,
      'flushDiskType=SYNC_FLUSH',
      `syncFlushTimeout=${FLUSH_MS_MAX}`,
    ]
    const slow = `delay_enter=${SLOW_FLUSH_MS * MICROSECONDS}`
    const under = injecting('fdatasync', slow, join(directory, FIRST_SEGMENT), '4')
    const run = new FailingRun(await KilledBroker.start(directory, settings, { under }))
    try {
      const slowAnswer = await run.sendUntilRefused()
      expect(slowAnswer.code).toBe(ResponseCode.FLUSH_DISK_TIMEOUT)
      const place = Number(slowAnswer.extFields.get('queueOffset'))
      // As in RocketMQ, the response has the offset and the id of the stored message.
      const offset = Number.parseInt(slowAnswer.extFields.get('msgId')?.slice(-16) ?? '', 16)
      const viewed = await run.broker.ask(RequestCode.VIEW_MESSAGE_BY_ID, { offset })
      expect(viewed.code).toBe(ResponseCode.SUCCESS)
      const bodies = (await run.broker.readAll('T', 0)).map(({ body }) => body.toString())
      expect(bodies[place]).toContain(run.lastText)
      // The disk is fast again, and the store accepts more messages.
      await run.sendAcross(SENDS_TO_ROLL)
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    // The messages of slow flushes are stored, too.
    expect(await expectCleanStart(directory, run)).toBe(run.acked.length + run.refusedCount)
  })

  test('fallocate with ENOSPC only delays the log until there is space', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    // The fault begins with the second send, and the third one needs that segment.
    const under = failing('fallocate', 'ENOSPC', join(directory, THIRD_SEGMENT), '1..6')
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      const refused = await run.sendUntilRefused(LARGE_BODY_BYTES)
      expect(refused.remark).toMatch(/STORE_DISK_FULL|ENOSPC/)
      expect(await run.missing(run.broker)).toEqual([])
      await run.sendAcross(SENDS_TO_ROLL)
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    const after = await KilledBroker.start(directory, SMALL_FILES)
    expect(await run.missing(after)).toEqual([])
    expect((await after.stop()).exitCode).toBe(0)
  })

  test('after a rename with EIO, a table is written again', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const table = join(directory, 'config', 'topics.json')
    // strace counts the calls of each thread separately, so one thread must make all of them.
    const rename = failing('rename', 'EIO', `${table}.tmp`, '1')
    const under = ['env', 'UV_THREADPOOL_SIZE=1', ...rename]
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      expect((await run.send()).code).toBe(ResponseCode.SUCCESS)
      await run.broker.process.printed(/topics\.json/)
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    const after = await KilledBroker.start(directory, SMALL_FILES)
    const config = await after.ask(RequestCode.GET_TOPIC_CONFIG, { topic: 'T' })
    expect(config.code).toBe(ResponseCode.SUCCESS)
    expect(await run.missing(after)).toEqual([])
    expect((await after.stop()).exitCode).toBe(0)
  })

  test('sync_file_range never waits for its result, and may fail', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const log = join(folder.path, 'calls')
    const settings = [...SMALL_FILES, 'mappedFileSizeCommitLog=4194304']
    const segment = join(directory, FIRST_SEGMENT)
    const under = injecting('sync_file_range', 'error=EIO', segment, '1+', log)
    const flushes = ['flushIntervalCommitLog=600000', 'flushCommitLogThoroughInterval=600000']
    const broker = await KilledBroker.start(directory, [...settings, ...flushes], { under })
    const run = new FailingRun(broker)
    try {
      await run.sendAcross(SENDS_TO_ROLL)
      // With a flag that waits, the call would take the report of a lost write from `fdatasync`.
      const call = ', 0, 1048576, SYNC_FILE_RANGE_WRITE) = -1 EIO'
      await expect.poll(() => readFileSync(log, 'latin1')).toContain(call)
      await run.sendAcross(1)
      expect(run.refusedCount).toBe(0)
      expect(await run.missing(broker)).toEqual([])
      expect((await broker.stop()).exitCode).toBe(0)
    } finally {
      broker.end()
    }
  })

  test('fdatasync with EIO under ASYNC_FLUSH refuses later messages', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const settings = [...SMALL_FILES, 'flushIntervalCommitLog=20']
    const under = failing('fdatasync', 'EIO', join(directory, FIRST_SEGMENT))
    const run = new FailingRun(await KilledBroker.start(directory, settings, { under }))
    try {
      // Writes enough pages for a flush.
      for (let count = 0; count < 3; count += 1) await run.send()
      await run.broker.process.printed(/read-only.*EIO/)
      const refused = await run.send()
      expect(refused.code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(refused.remark).toContain('EIO')
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    await expectCleanStart(directory, run)
    // The cache might have dropped messages that consumers had got.
    expect(existsSync(join(directory, 'agena/reused-offsets.json'))).toBe(true)
  })

  test.each([
    ['openat', 'ENOSPC', SECOND_SEGMENT],
    ['fallocate', 'EIO', SECOND_SEGMENT],
    ['rename', 'EIO', SECOND_SEGMENT],
  ])('%s with %s for the next segment only delays the log', async (call, error, path) => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const under = failing(call, error, join(directory, path), '1..3')
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      await run.broker.process.printed(new RegExp(`${error}.*; trying again`))
      await run.sendAcross(SENDS_TO_ROLL)
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    await expectCleanStart(directory, run)
  })

  test('openat with EMFILE in any thread only delays its work', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const under = failing('openat', 'EMFILE', join(directory, SECOND_IN_PLACE), '1..3')
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      await run.broker.process.printed(/EMFILE.*; trying again/)
      await run.sendUntil(run.broker.process.printed(/too many files are open, so building/))
      await run.sendAcross(1)
      await expect.poll(() => run.missing(run.broker)).toEqual([])
      expect(run.broker.process.stderr).not.toContain('read-only')
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    await expectCleanStart(directory, run)
  })

  test('an EIO that reput cannot outlast makes the store read-only', async () => {
    const error = 'EIO'
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const under = failing('mkdir', error, join(directory, 'consumequeue/T/0'))
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      await run.sendAcross(1)
      await run.broker.process.printed(new RegExp(`${error}.*; trying again`))
      await run.sendAcross(1)
      await run.broker.process.printed(new RegExp(`read-only.*${error}`))
      const refused = await run.send()
      expect(refused.code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(refused.remark).toContain(error)
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    await expectCleanStart(directory, run)
  })

  test('pwrite64 with ENOSPC refuses the message, and the next one is stored', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const under = failing('pwrite64', 'ENOSPC', join(directory, FIRST_SEGMENT), '8..10')
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      const refused = await run.sendUntilRefused()
      expect(refused.code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(refused.remark).toContain('STORE_DISK_FULL')
      await run.sendAcross(SENDS_TO_ROLL)
      expect(run.refusedCount).toBe(3)
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    expect(await expectCleanStart(directory, run)).toBe(run.acked.length)
  })

  // Node continues a short write itself, so the store only sees one of zero bytes.
  test('pwrite64 that writes nothing makes the store read-only', async () => {
    using folder = temporaryFolder('calls')
    const directory = join(realpathSync(folder.path), 'data')
    const under = injecting('pwrite64', 'retval=0', join(directory, FIRST_SEGMENT), '8+')
    const run = new FailingRun(await KilledBroker.start(directory, SMALL_FILES, { under }))
    try {
      const refused = await run.sendUntilRefused()
      expect(refused.code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(refused.remark).toContain('STORE_IO_FAILED')
      expect((await run.send()).code).toBe(ResponseCode.SERVICE_NOT_AVAILABLE)
      expect(await run.missing(run.broker)).toEqual([])
      expect((await run.broker.stop()).exitCode).toBe(0)
    } finally {
      run.broker.end()
    }
    expect(await expectCleanStart(directory, run)).toBe(run.acked.length)
  })
})

/** Restarts the broker, which must have all acknowledged messages and accept new ones. */
async function expectCleanStart(directory: string, run: FailingRun): Promise<number> {
  const after = await KilledBroker.start(directory, SMALL_FILES)
  try {
    expect(await run.missing(after)).toEqual([])
    const servedCount = await after.endOf('T', 0)
    expect((await new FailingRun(after).send()).code).toBe(ResponseCode.SUCCESS)
    expect((await after.stop()).exitCode).toBe(0)
    return servedCount
  } finally {
    after.end()
  }
}
