/** Goal: settings are read in every encoding that editors save. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { readConfigFile } from '../../../net/protocol/properties-file.ts'
import { type TemporaryFolder, temporaryFolder } from '../../helpers/temporary-folder.ts'

let folder: TemporaryFolder
let path: string
let printed: string
beforeEach(() => {
  folder = temporaryFolder('config')
  path = join(folder.path, 'broker.conf')
  printed = ''
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    printed += String(text)
    return true
  })
})
afterEach(() => {
  vi.restoreAllMocks()
  folder[Symbol.dispose]()
})

async function settingsIn(contents: Buffer | string): Promise<Record<string, string>> {
  writeFileSync(path, contents)
  const { properties } = await readConfigFile(path)
  return Object.fromEntries(properties.map(({ key, value }) => [key, value]))
}

const TEXT = 'storePathRootDir=/daten/größe\nlistenPort=23211\n'
const SETTINGS = { storePathRootDir: '/daten/größe', listenPort: '23211' }

test.each([
  ['UTF-8 with a mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16 of the other order', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ['UTF-8 with a mark and old line ends', `\ufeff${TEXT.replaceAll('\n', '\r')}`],
  ['ASCII with escapes', TEXT.replace('ö', '\\u00f6').replace('ß', '\\u00df')],
])('%s is read without a word', async (_, contents) => {
  expect(await settingsIn(contents)).toEqual(SETTINGS)
  expect(printed).toBe('')
})

test.each([
  ['UTF-8', Buffer.from(TEXT), 'UTF-8'],
  ['Latin-1', Buffer.from(TEXT, 'latin1'), 'Latin-1, as RocketMQ does'],
])('%s without a mark is read, and how is said', async (_, contents, how) => {
  expect(await settingsIn(contents)).toEqual(SETTINGS)
  expect(printed).toContain(
    `${path} line 1: storePathRootDir is read in ${how}: /daten/größe (letters as \\uXXXX are `,
  )
  expect(printed.match(/\n/g)).toHaveLength(1)
})

test('a store that RocketMQ made on the same settings is found again', async () => {
  const inJava = join(folder.path, Buffer.from('größe').toString('latin1'))
  mkdirSync(inJava)
  const text = `storePathRootDir=${join(folder.path, 'größe')}\nbrokerName=größe\n`
  expect(await settingsIn(text)).toEqual({ storePathRootDir: inJava, brokerName: 'größe' })
  const logged = inJava.replace('\u009f', '\\u009f')
  expect(printed).toContain(`is read in Latin-1, as RocketMQ does: ${logged} (`)
})

test('comments need no encoding', async () => {
  expect(await settingsIn(Buffer.from([0x23, 0xb6, 0xa9, 0x0a, 0x61, 0x3d, 0x62]))).toEqual({
    a: 'b',
  })
  expect(printed).toBe('')
})

test('an error names the file and line', async () => {
  await expect(settingsIn('a=b\nc=\\uxyz')).rejects.toMatchObject({
    code: 'JAVA_PROPERTIES_INVALID',
    message: `${path}: line 2: \\u without four hexadecimal digits`,
  })
  for (const wide of [Buffer.from('fffe000061000000', 'hex'), Buffer.from(TEXT, 'utf16le')]) {
    await expect(settingsIn(wide)).rejects.toMatchObject({
      code: 'TEXT_ENCODING_INVALID',
      message: expect.stringContaining(`${path}: the text is in UTF-32, or in UTF-16 without`),
    })
  }
})
