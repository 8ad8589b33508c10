/** Which files of stores and backups other accounts can read. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, statSync } from 'node:fs'
import { join, relative } from 'node:path'
import process from 'node:process'
import { expect, test } from 'vitest'
import { RequestCode } from '../../../net/protocol/request-code.ts'
import { callAgena } from '../../helpers/called-agena.ts'
import { RunningStandalone, sendFields } from '../../helpers/running-standalone.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const [GROUP_READS, OTHERS_READ] = [0o040, 0o004]
const hasUsualUmask = process.platform !== 'win32' && process.umask() === 0o022

async function sendTo(dataDirectory: string, topic: string): Promise<void> {
  await using running = await RunningStandalone.start({}, { dataDirectory })
  await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from('salary'))
}

/** The entries below a folder that have this permission, or that lack it. */
function entries(root: string, bit: number, hasBit: boolean): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => ((statSync(path).mode & bit) !== 0) === hasBit)
    .map((path) => relative(root, path))
}

test.runIf(hasUsualUmask)('a new store is closed to others, and open to its group', async () => {
  using folder = temporaryFolder('modes')
  const [made, mounted] = [join(folder.path, 'made'), join(folder.path, 'mounted')]
  execFileSync('chmod', ['755', folder.path])
  mkdirSync(mounted)
  for (const root of [made, mounted]) {
    await sendTo(root, 'Payroll')
    expect(entries(root, OTHERS_READ, true)).toEqual([])
    expect(entries(root, GROUP_READS, false)).toEqual([])
  }
  expect([made, mounted].map((root) => statSync(root).mode & 0o777)).toEqual([0o750, 0o755])
})

test.runIf(hasUsualUmask)('an open store stays open, but its backup is closed', async () => {
  using folder = temporaryFolder('modes')
  const [data, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')]
  await sendTo(data, 'Old')
  execFileSync('chmod', ['-R', 'o+rX', data])
  await sendTo(data, 'New')
  expect(entries(data, OTHERS_READ, false)).toEqual([])
  mkdirSync(backup)
  await callAgena(['store', 'backup', data, backup])
  expect(readdirSync(backup)).toContain('commitlog')
  expect(entries(backup, OTHERS_READ, true)).toEqual([])
})
