/**
 * Goal: the folders of the broker and of the workers import one way, as their READMEs say.
 * Method: the imports of all files, held to the order of the README's table.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'

const ROOM_ROW = /^\| `([\w-]+)\/` /gm
const IMPORT = /(?<!^import type \{ ThreadedStore \} )from '(\.[^']+)'/gm

test.each(['net/broker', 'workers'])('a folder of %s imports only those above it', (house) => {
  const root = join(packageRoot, house)
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  const rooms = [...readme.matchAll(ROOM_ROW)].map(([, name]) => name)
  const entries = readdirSync(root, { withFileTypes: true })
  const folders = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  expect(new Set(rooms)).toEqual(new Set(folders))

  const wrong: string[] = []
  for (const [index, room] of rooms.entries()) {
    const allowed = new Set([...rooms.slice(0, index + 1), '..'])
    for (const file of readdirSync(join(root, room!), { encoding: 'utf8', recursive: true })) {
      if (!file.endsWith('.ts')) continue
      const path = join(root, room!, file)
      for (const [, request] of readFileSync(path, 'utf8').matchAll(IMPORT)) {
        const [target] = relative(root, join(dirname(path), request!)).split(sep)
        if (!allowed.has(target)) wrong.push(`${room}/${file} imports ${request}`)
      }
    }
  }
  expect(wrong).toEqual([])
})
