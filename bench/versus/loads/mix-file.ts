import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { realisticMix } from '../../../net/cli/load/mix/message-mix.ts'
import { routeRequests } from '../../../net/cli/load/mix/message-source.ts'
import { topicsOf } from '../../../net/cli/load/mix/mix-options.ts'
import { array, int32, sized } from './binary-fields.ts'

const QUEUE_COUNT = 8

/**
 * Writes the messages of the realistic mix for MessageMix.java, so that the Java programs send the
 * same ones. Returns the path of the file.
 */
export function writeMixFile(folder: string, bodyBytes: number, batch: number): string {
  const topics = topicsOf({ mix: 'realistic' })
  const requests = routeRequests(realisticMix(bodyBytes, batch), topics, QUEUE_COUNT)
  const entries = requests.flatMap(({ topic, queueId, messages }) =>
    messages.map(({ tag = '', keyPrefixes, properties, body }) => {
      const lists = [keyPrefixes, [...properties].flat()].map((texts) => array(texts.map(sized)))
      return Buffer.concat([sized(topic), int32(queueId), sized(tag), ...lists, sized(body)])
    }),
  )
  mkdirSync(folder, { recursive: true })
  const path = join(folder, 'messages.bin')
  writeFileSync(path, array(entries))
  return path
}
