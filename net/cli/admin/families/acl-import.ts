import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { failureAt } from '../../../../engine/base/errors.ts'
import type { PlainAclFile } from '../../../client/admin/plain-acl.ts'
import { decodeText } from '../../../protocol/text-encoding.ts'
import { flag, required, subcommand } from '../subcommand.ts'
import { addressOf, changeAll, TARGET_NAMES, TARGET_OPTIONS } from '../targets.ts'
import { UsageError } from '../usage-error.ts'
import { PATH } from '../value-kinds.ts'

const YAML_FILE = /\.ya?ml$/
const CONTENT_LINE = /^\s*[^\s#]/m

export const aclImportCommands = [
  subcommand({
    name: 'importAcl',
    about: 'Creates the users and policies in the access files of RocketMQ 4.',
    options: {
      ...TARGET_OPTIONS,
      path: required('f', 'file', 'plain_acl.yml, or the folder conf of a broker', PATH),
      isDryRun: flag('', 'dry-run', 'only show what would be created'),
    },
    oneOf: TARGET_NAMES,
    ask: async (admin, { isDryRun, path, ...target }, context) => {
      const { importPlainAcl } = await import('../../../client/admin/import-plain-acl.ts')
      const files = await accessFiles(path)
      const results: (Awaited<ReturnType<typeof importPlainAcl>> & { broker: string })[] = []
      await changeAll(admin, target, context, async (broker) => {
        const result = await importPlainAcl(admin, broker, { files, isDryRun })
        results.push({ broker: addressOf(broker), ...result })
      })
      return results
    },
    text: (results, { isDryRun }) => [
      ...results.flatMap(({ broker, created, existing }) => [
        `${broker}: ${isDryRun ? 'would create' : 'created'} ${usersOf(created)}`,
        ...(existing.length > 0 ? [`${broker}: already has ${usersOf(existing)}`] : []),
      ]),
      // They are the same for all brokers.
      ...(results[0]?.losses ?? []).map((loss) => `differs from RocketMQ 4: ${loss}`),
    ],
  }),
]

function usersOf(names: readonly string[]): string {
  if (names.length === 0) return 'no user'
  return `${names.length === 1 ? 'the user' : `${names.length} users:`} ${names.join(', ')}`
}

/** The files that a broker of RocketMQ 4 reads, in its order: `acl/*`, then `plain_acl.yml`. */
export async function accessFiles(path: string): Promise<readonly PlainAclFile[]> {
  const paths = (await stat(path)).isDirectory() ? await filesBelow(path) : [path]
  if (paths.length === 0) throw new UsageError(`${path} has neither plain_acl.yml nor acl/*.yml`)
  const files = await Promise.all(paths.map(readAccessFile))
  // RocketMQ creates an empty plain_acl.yml beside the folder acl.
  return files.filter((file) => file.path === path || CONTENT_LINE.test(file.text))
}

async function readAccessFile(path: string): Promise<PlainAclFile> {
  const bytes = await readFile(path)
  try {
    // An unknown encoding does no harm in comments, and is rejected in values.
    return { path, text: decodeText(bytes) }
  } catch (error) {
    throw failureAt(path, error)
  }
}

export async function filesBelow(folder: string): Promise<readonly string[]> {
  const names = await readdir(folder, { recursive: true })
  return names
    .filter((name) => name === 'plain_acl.yml' || (name.startsWith('acl/') && YAML_FILE.test(name)))
    .filter((name) => name !== 'acl/tools.yml')
    .sort()
    .map((name) => join(folder, name))
}
