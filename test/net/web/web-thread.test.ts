/**
 * Goal: servers in a thread, which come back when the thread dies.
 * Method: a set of routes that says where it runs, and one that ends the thread.
 */
import { afterEach, expect, test } from 'vitest'
import { WebThread } from '../../../net/web/web-thread.ts'
import { TestClock } from '../../helpers/test-clock.ts'

const logged: string[] = []
const log = (line: string) => logged.push(line)
const threads: WebThread[] = []

function newThread() {
  const thread = new WebThread({ info: log, warn: log, error: log })
  threads.push(thread)
  return thread
}

function placeOf(word: string, module = './thread-routes.js') {
  const routeSet = { module: new URL(module, import.meta.url).href, options: { word } }
  return { host: '127.0.0.1', port: 0, routeSets: [routeSet] }
}

/** Undefined when nobody listens there. */
async function wordAt(port: number) {
  try {
    const answer = await fetch(`http://127.0.0.1:${port}/word`)
    return await answer.json()
  } catch (error) {
    expect(error).toBeInstanceOf(TypeError)
    return undefined
  }
}

afterEach(async () => {
  for (const thread of threads.splice(0)) await thread.close()
  logged.length = 0
})

test('serves routes from a thread until they are closed', async () => {
  const thread = newThread()
  const [one, other] = [await thread.serve(placeOf('one')), await thread.serve(placeOf('other'))]
  expect(await wordAt(one.port)).toEqual({ word: 'one', isThread: true })
  expect(await wordAt(other.port)).toEqual({ word: 'other', isThread: true })
  expect(logged).toEqual(['loaded for one', 'loaded for other'])
  await one.close()
  expect(await wordAt(one.port)).toBeUndefined()
  await thread.close()
  expect(await wordAt(other.port)).toBeUndefined()
  await expect(thread.serve(placeOf('late'))).rejects.toMatchObject({ code: 'WEB_CLOSED' })
})

test('a thread that dies starts again with its servers on their ports', async () => {
  using clock = new TestClock()
  const { port } = await newThread().serve(placeOf('again'))
  await expect(fetch(`http://127.0.0.1:${port}/die`)).rejects.toThrow('fetch failed')
  await expect
    .poll(() => logged)
    .toContainEqual(expect.stringContaining('exit code 3; it starts again'))
  await clock.skip(1000)
  await expect.poll(() => wordAt(port)).toMatchObject({ word: 'again' })
})

test('a server closes although its thread dies meanwhile', async () => {
  const server = await newThread().serve(placeOf('last'))
  await fetch(`http://127.0.0.1:${server.port}/die-next`)
  await server.close()
  expect(await wordAt(server.port)).toBeUndefined()
  expect(logged).toEqual(['loaded for last'])
})

test('a server that cannot start says why', async () => {
  const thread = newThread()
  await expect(thread.serve(placeOf('none', './no-routes.js'))).rejects.toMatchObject({
    code: 'WEB_THREAD_FAILED',
  })
  const { port } = await thread.serve(placeOf('one'))
  await expect(thread.serve({ ...placeOf('two'), port })).rejects.toMatchObject({
    code: 'WEB_LISTEN_FAILED',
  })
})
