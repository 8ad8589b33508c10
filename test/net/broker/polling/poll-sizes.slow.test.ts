/**
 * Goal: the estimates behind the limit on long polls also hold in a broker that was idle at first.
 * Method: a new process measures the heap, since V8 sizes a class once, by its first instances.
 */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const script = fileURLToPath(new URL('./poll-sizes.js', import.meta.url))
/** The rest of an estimate is for the request's names and its links in the lists. */
const OBJECT_SHARE = 0.8

test.each(['pull', 'pop'])('a %s stays small after the first ones were collected', (kind) => {
  const output = execFileSync(process.execPath, ['--expose-gc', script, kind], { encoding: 'utf8' })
  const { measured, estimated } = JSON.parse(output)
  expect(measured).toBeLessThan(estimated * OBJECT_SHARE)
})
