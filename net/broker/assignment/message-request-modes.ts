/**
 * Whether groups pull or pop the messages of a topic, in `config/messageRequestMode.json`
 * (MessageRequestModeManager).
 */
import { join } from 'node:path'
import type { Logger } from '../../../engine/base/logger.ts'
import { type MessageRequestMode, MessageRequestModeTable } from '../../protocol/assignment.ts'
import { decodeBody, encodeBody } from '../../protocol/json-shape.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import { type KeyedTable, keyedTable, savedIn, sortedByKey } from '../base/keyed-table.ts'
import { type MapFormat, SavedMap } from '../base/saved-map.ts'

type GroupModes = Map<string, MessageRequestMode>

const FORMAT: MapFormat<GroupModes, MessageRequestModeTable> = {
  shape: MessageRequestModeTable,
  pack: (messageRequestModeMap) => ({ messageRequestModeMap }),
  unpack: (table) => table.messageRequestModeMap,
}

export class MessageRequestModes {
  readonly keyed: KeyedTable
  /** By topic, then by group. */
  readonly #modes: SavedMap<GroupModes, MessageRequestModeTable>

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(configDirectory: string, logger: Logger) {
    const path = join(configDirectory, 'messageRequestMode.json')
    this.#modes = new SavedMap({ path, format: FORMAT, logger })
    this.keyed = keyedTable<GroupModes, MessageRequestModeTable>({
      file: 'config/messageRequestMode.json',
      ...savedIn(this.#modes),
      async poll(master) {
        return (await master.ask(createRequest(RequestCode.GET_ALL_MESSAGE_REQUEST_MODE))).body
      },
      replicas: FORMAT,
      shards: {
        format(groups, topic) {
          const messageRequestModeMap = new Map([[topic, sortedByKey(groups)]])
          return encodeBody(MessageRequestModeTable, { messageRequestModeMap }).toString()
        },
        parse: (text, topic) =>
          decodeBody(MessageRequestModeTable, Buffer.from(text)).messageRequestModeMap.get(topic)!,
      },
    })
  }

  get(topic: string, group: string): MessageRequestMode | undefined {
    return this.#modes.byKey.get(topic)?.get(group)
  }

  put(mode: MessageRequestMode): void {
    const groups = this.#modes.byKey.get(mode.topic) ?? new Map<string, MessageRequestMode>()
    this.#modes.setEntry(mode.topic, groups.set(mode.consumerGroup, mode))
  }
}
