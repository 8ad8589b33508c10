/**
 * Tests that a loss of power cannot leave an incomplete table of the broker (config/*.json). The
 * system calls, as strace shows them, must sync the new file before it is renamed, and the folder
 * before the next write. The table itself must never be opened for writing, except a large one,
 * which gets new entries in place.
 */
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { canTrace } from '../../bench/counts/broker-trace.ts'
import { RequestCode } from '../../net/protocol/request-code.ts'
import { ResponseCode } from '../../net/protocol/response-code.ts'
import { sendFields } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { KilledBroker } from './kills/killed-broker.ts'

const CALLS = 'trace=openat,fsync,fdatasync,rename,renameat,renameat2'
const TOPICS = 5
/** So many topics have a large table. */
const MANY_TOPICS = 2_000
const NEW_TOPICS = 100
const GROUP = 'readers'

/** System call, with the lines of the trace where it began and ended. */
interface TracedCall {
  readonly text: string
  readonly began: number
  readonly ended: number
}

function tracedCalls(path: string): TracedCall[] {
  const lines = readFileSync(path, 'utf8').split('\n')
  return lines.flatMap((line, began) => {
    const parts = /^(?<thread>\d+) +(?<text>[a-z]\w+\(.*)$/.exec(line)?.groups
    if (parts?.['text'] === undefined) return []
    if (!line.includes('<unfinished')) return [{ text: parts['text'], began, ended: began }]
    const isEnd = (other: string, index: number): boolean =>
      index > began && other.startsWith(`${parts['thread']} `) && other.includes(' resumed>')
    return [{ text: parts['text'], began, ended: lines.findIndex(isEnd) }]
  })
}

test.skipIf(!canTrace())(
  'syncs a table before it is renamed (skipped without strace)',
  async () => {
    using folder = temporaryFolder('tables')
    const root = realpathSync(folder.path)
    const directory = join(root, 'data')
    const trace = join(root, 'trace')
    const under = ['strace', '-f', '--seccomp-bpf', '-y', '-qq', '-o', trace, '-e', CALLS]
    const settings = ['flushConsumerOffsetInterval=50']
    const broker = await KilledBroker.start(directory, settings, { under })
    try {
      for (let number = 0; number < TOPICS; number += 1) {
        const topic = `Topic-${number}`
        const sent = await broker.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic))
        expect(sent.code).toBe(ResponseCode.SUCCESS)
        const commit = { consumerGroup: GROUP, topic, queueId: 0, commitOffset: 1 }
        await broker.ask(RequestCode.UPDATE_CONSUMER_OFFSET, commit)
      }
      expect((await broker.stop()).exitCode).toBe(0)
    } finally {
      broker.end()
    }
    const calls = tracedCalls(trace)
    const config = join(directory, 'config')
    const isSynced = (text: string, path: string): boolean =>
      /^f(data)?sync\(/.test(text) && text.includes(`<${path}>`)
    for (const [name, least] of [
      ['topics.json', TOPICS],
      ['consumerOffset.json', 1],
    ] as const) {
      const table = join(config, name)
      const renames = calls.filter(
        ({ text }) => text.startsWith('rename') && text.includes(`"${table}"`),
      )
      expect(renames.length).toBeGreaterThanOrEqual(least)
      let before = -1
      for (const { text, began, ended } of renames) {
        expect(text).toContain(`"${table}.tmp"`)
        const synced = calls.find(
          (call) =>
            isSynced(call.text, `${table}.tmp`) && call.began > before && call.ended < began,
        )
        expect(synced, `before line ${began}: ${text}`).toBeDefined()
        const isNext = ({ began: other }: TracedCall): boolean => other > ended
        const folderSync = calls.find((call) => isNext(call) && isSynced(call.text, config))
        const nextOpen = calls.find((call) => isNext(call) && call.text.includes(`"${table}.tmp"`))
        expect(folderSync, `after line ${ended}: ${text}`).toBeDefined()
        if (nextOpen !== undefined) expect(folderSync?.ended).toBeLessThan(nextOpen.began)
        before = ended
      }
      const written = calls.filter(
        ({ text }) => text.includes(`"${table}"`) && /O_WRONLY|O_RDWR|O_TRUNC/.test(text),
      )
      expect(written.map(({ text }) => text)).toEqual([])
    }
  },
)

test.skipIf(!canTrace())(
  'topics created together share syncs, and are there after a kill (skipped without strace)',
  async () => {
    using folder = temporaryFolder('tables')
    const root = realpathSync(folder.path)
    const directory = join(root, 'data')
    const table = join(directory, 'config', 'topics.json')
    mkdirSync(join(directory, 'config'), { recursive: true })
    const old = Array.from({ length: MANY_TOPICS }, (_, number) => [`Old-${number}`, { perm: 6 }])
    writeFileSync(table, JSON.stringify({ topicConfigTable: Object.fromEntries(old) }))
    const trace = join(root, 'trace')
    const under = ['strace', '-f', '--seccomp-bpf', '-y', '-qq', '-o', trace, '-e', CALLS]
    const broker = await KilledBroker.start(directory, [], { under })
    const names = Array.from({ length: NEW_TOPICS }, (_, number) => `New-${number}`)
    try {
      await createTopic(broker, 'First')
      const created = await Promise.all(names.map((name) => createTopic(broker, name)))
      expect(new Set(created)).toEqual(new Set([ResponseCode.SUCCESS]))
      const routes = names.map((topic) =>
        broker.askNameServer(RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic }),
      )
      const found = await Promise.all(routes)
      expect(new Set(found.map(({ code }) => code))).toEqual(new Set([ResponseCode.SUCCESS]))
    } finally {
      await broker.kill()
    }
    const syncs = tracedCalls(trace).filter(
      ({ text }) => text.startsWith('fdatasync(') && text.includes(`<${table}>`),
    )
    expect(syncs.length).toBeGreaterThan(0)
    expect(syncs.length).toBeLessThan(NEW_TOPICS / 4)
    const again = await KilledBroker.start(directory, [])
    try {
      for (const topic of ['First', 'Old-7', ...names]) {
        const { code } = await again.ask(RequestCode.GET_TOPIC_CONFIG, { topic })
        expect(code, topic).toBe(ResponseCode.SUCCESS)
      }
    } finally {
      await again.kill()
    }
  },
)

async function createTopic(broker: KilledBroker, topic: string): Promise<number> {
  const queues = { readQueueNums: 4, writeQueueNums: 4, perm: 6 }
  const kind = { defaultTopic: 'TBW102', topicFilterType: 'SINGLE_TAG', order: false }
  const fields = { topic, ...queues, ...kind }
  return (await broker.ask(RequestCode.UPDATE_AND_CREATE_TOPIC, fields)).code
}
