import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { decodeFile } from '../../protocol/json-file.ts'
import { lifetimeMsOf, RESERVE_TIME } from '../../protocol/reserve-time.ts'
import { TopicConfigTable } from '../../protocol/topic-config.ts'
import { ConfigFileError } from '../base/config-file-error.ts'

/**
 * The lifetime of a topic's messages by the saved table, for programs that read a store without
 * changing it; 0 for none.
 * @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE`
 */
export function savedLifetimeMs(configDirectory: string, topic: string): number {
  const path = join(configDirectory, 'topics.json')
  const found = [path, `${path}.bak`].find((file) => pathExists(file))
  if (found === undefined) return 0
  try {
    const bytes = readFileSync(found)
    if (!bytes.includes(RESERVE_TIME)) return 0
    const config = decodeFile(TopicConfigTable, bytes).topicConfigTable.get(topic)
    return config === undefined ? 0 : lifetimeMsOf(config)
  } catch (cause) {
    const message = `cannot read ${found}: ${describeError(cause)}`
    throw new ConfigFileError('BROKER_TABLE_UNREADABLE', message, { cause })
  }
}
