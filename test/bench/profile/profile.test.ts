/** Tests how profiles of V8 and perf are read, summed up and drawn. */
import { describe, expect, test, vi } from 'vitest'
import { type ProfileRequest, runProfileCommand } from '../../../bench/profile/command-line.ts'
import { profileThread } from '../../../bench/profile/cpu-profile.ts'
import { drawFlameGraph } from '../../../bench/profile/flame-graph.ts'
import { parsePerfScript } from '../../../bench/profile/perf-script.ts'
import { formatSummary, threadShares } from '../../../bench/profile/summary.ts'

const MAIN_PID = 1843
const PERF_SCRIPT = ` 1843 53095.577292: 
	ffffffff8211aa20 tcp_sendmsg_locked+0x10 ([kernel.kallsyms])
	ffffffff81f15030 __sys_sendmsg ([kernel.kallsyms])
	ffffffff823040f1 do_syscall_64 ([kernel.kallsyms])
	          10ac4d __libc_sendmsg (/usr/lib/libc.so.6)
	    7fbcb011ff1b JS:*#answer file:///agena/dist/net/broker/send/send-acks.js:110:12 (/tmp/perf-1843.map)
	          7bb11b v8::internal::(anonymous namespace)::Invoke (/usr/bin/node)

 1843 53095.580376: 
	    7fbcb010ccd4 JS:^#answer file:///agena/dist/net/broker/send/send-acks.js:110:12 (/tmp/perf-1843.map)
	          7bb11b v8::internal::(anonymous namespace)::Invoke (/usr/bin/node)

 1846 53095.580377: 
	          7bb11b v8::internal::compiler::Reducer::Reduce (/usr/bin/node)
	          7bb11b v8::internal::OptimizingCompileDispatcher::CompileNext (/usr/bin/node)
	          7bb11b node::(anonymous namespace)::PlatformWorkerThread (/usr/bin/node)

 1870 53095.583023: 
	    7fb984026633 JS:~ file:///agena/dist/workers/reput-worker.bundle.js:3837:8 (/tmp/perf-1843.map)

 1870 53095.583024: 
	    7fb984026633 JS:wasm-function[0]-0-turbofan (/tmp/perf-1843.map)
`

function callFrame(functionName: string, url = '') {
  return { functionName, url, lineNumber: 9 }
}

describe('the text of perf', () => {
  const profiles = parsePerfScript(PERF_SCRIPT.split('\n'), MAIN_PID)

  test('gives a profile for each thread, with its name', () => {
    const found = profiles.map(({ name, root }) => [name, root.weight])
    expect(found).toEqual([
      ['event loop', 2],
      ['V8 helpers', 1],
      ['reput', 2],
    ])
  })

  test('joins the stacks of a function, however it was compiled', () => {
    const [invoke] = profiles[0]!.root.children
    expect(invoke).toMatchObject({ weight: 2, frame: { kind: 'native' } })
    const [answer] = invoke!.children
    const place = 'dist/net/broker/send/send-acks.js:110'
    expect(answer).toMatchObject({ weight: 2, frame: { name: '#answer', place, kind: 'agena' } })
    expect(answer!.children[0]!.frame.name).toBe('__libc_sendmsg')
  })

  test('is summed up by system calls, functions and the work of V8', () => {
    expect(formatSummary(threadShares(profiles), 200).split('\n')).toEqual([
      'event loop  40.0 %  sendmsg() 50 %, #answer 50 %',
      'reput       40.0 %  (anonymous) 50 %, wasm-function[0] 50 %',
      'V8 helpers  20.0 %  compiler 100 %',
      '',
    ])
  })
})

describe('a profile of V8', () => {
  const url = 'file:///agena/dist/workers/flush-worker.bundle.js'
  const profile = {
    nodes: [
      { id: 1, callFrame: callFrame('(root)'), children: [2, 4] },
      { id: 2, callFrame: callFrame('run', url), children: [3, 5] },
      { id: 3, callFrame: callFrame('flush', url) },
      { id: 4, callFrame: callFrame('(idle)') },
      { id: 5, callFrame: callFrame('sleep', url) },
    ],
    startTime: 1000,
    samples: [3, 3, 4, 2, 5, 3],
    timeDeltas: [0, 100, 100, 100, 100, 100],
  }

  test('leaves out the time in which the thread waits', () => {
    const thread = profileThread(profile, false, { fromUs: 0, untilUs: 5000 })
    expect(thread.name).toBe('flush')
    expect(thread.mostExpensive(5)).toEqual([
      { name: 'flush', weight: 200 },
      { name: 'run', weight: 100 },
    ])
  })

  test('counts only between the two times', () => {
    const thread = profileThread(profile, true, { fromUs: 1100, untilUs: 1300 })
    expect(thread.name).toBe('event loop')
    expect(thread.root.weight).toBe(100)
  })
})

test('a flame graph has a box for each function, with its share and place', () => {
  const [eventLoop] = parsePerfScript(PERF_SCRIPT.split('\n'), MAIN_PID)
  const svg = drawFlameGraph(eventLoop!, 'sends & <acks>')
  expect(svg).toContain('>sends &amp; &lt;acks&gt;</text>')
  expect(svg).toContain('<title>#answer, 100.0 %\ndist/net/broker/send/send-acks.js:110</title>')
  const half = /<title>__libc_sendmsg, 50\.0 %[^<]*<\/title><rect x="0\.0" y="\d+" width="700\.0"/
  expect(svg).toMatch(half)
  expect(svg.match(/<g class="kernel"><title>/g)).toHaveLength(3)
})

describe('the command line', () => {
  const parse = async (...words: string[]): Promise<ProfileRequest> => {
    const run = vi.fn<(request: ProfileRequest) => Promise<void>>(() => Promise.resolve())
    await runProfileCommand(words, run)
    return run.mock.lastCall![0]
  }

  test('passes the flags of the load on, but not its own', async () => {
    const own = ['--profiler', 'v8', '--out=here', '--set', 'a=b']
    expect(await parse('batch', ...own, '--size', '1KiB', '--warmup', '3s')).toEqual({
      benchmark: 'send',
      flags: ['--batch', '32', '--size', '1KiB', '--warmup', '3s'],
      warmupMs: 3000,
      fillFlags: undefined,
      settings: ['a=b'],
      profiler: 'v8',
      folder: 'here',
    })
  })

  test('stores messages before a load that reads them', async () => {
    const { benchmark, flags, fillFlags } = await parse('pull', '--size', '1KiB', '--pull', '8')
    expect([benchmark, flags]).toEqual(['consume', ['--pull', '8']])
    expect(fillFlags?.slice(0, 3)).toEqual(['--mix=realistic', '--queues=8', '--size=1024'])
    expect((await parse('pull', '-t', 'Mine')).fillFlags).toContain('--topic=Mine')
  })
})
