/**
 * Goal: the rooms of the broker import one way, as its README says.
 * Method: the imports of all files, held to the order of the README's table.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const BROKER = fileURLToPath(new URL('../../../../net/broker', import.meta.url))
const ROOM_ROW = /^\| `([\w-]+)\/` /gm
const IMPORT = /from '(\.[^']+)'/g

test('a room imports only rooms above it in the README', () => {
  const readme = readFileSync(join(BROKER, 'README.md'), 'utf8')
  const rooms = [...readme.matchAll(ROOM_ROW)].map(([, name]) => name)
  const entries = readdirSync(BROKER, { withFileTypes: true })
  const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  expect(new Set(rooms)).toEqual(new Set(folders))

  const wrong: string[] = []
  for (const [index, room] of rooms.entries()) {
    const allowed = new Set([...rooms.slice(0, index + 1), '..'])
    for (const file of readdirSync(join(BROKER, room!), { encoding: 'utf8', recursive: true })) {
      if (!file.endsWith('.ts')) continue
      const path = join(BROKER, room!, file)
      for (const [, request] of readFileSync(path, 'utf8').matchAll(IMPORT)) {
        const [target] = relative(BROKER, join(dirname(path), request!)).split(sep)
        if (!allowed.has(target)) wrong.push(`${room}/${file} imports ${request}`)
      }
    }
  }
  expect(wrong).toEqual([])
})
