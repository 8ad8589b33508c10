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
import { ConfigFile } from '../base/config-file.ts'
import { keyedTable, sortedByKey } from '../base/keyed-table.ts'
import { TableJournal } from '../base/table-journal.ts'

type GroupModes = Map<string, MessageRequestMode>

export class MessageRequestModes {
  readonly keyed = keyedTable<GroupModes, MessageRequestModeTable>({
    file: 'config/messageRequestMode.json',
    journal: new TableJournal(),
    keys: () => this.#modes.keys(),
    get: (topic) => this.#modes.get(topic),
    set: (topic, groups) => this.#set(topic, groups),
    save: () => this.#file.save(),
    async poll(master) {
      return (await master.ask(createRequest(RequestCode.GET_ALL_MESSAGE_REQUEST_MODE))).body
    },
    replicas: {
      shape: MessageRequestModeTable,
      pack: (messageRequestModeMap) => ({ messageRequestModeMap }),
      unpack: (snapshot) => snapshot.messageRequestModeMap,
    },
    shards: {
      format(groups, topic) {
        const messageRequestModeMap = new Map([[topic, sortedByKey(groups)]])
        return encodeBody(MessageRequestModeTable, { messageRequestModeMap }).toString()
      },
      parse: (text, topic) =>
        decodeBody(MessageRequestModeTable, Buffer.from(text)).messageRequestModeMap.get(topic)!,
    },
  })
  readonly #file: ConfigFile<MessageRequestModeTable>
  /** By topic, then by group. */
  readonly #modes: MessageRequestModeTable['messageRequestModeMap']

  /** @throws {ConfigFileError} `BROKER_TABLE_UNREADABLE` */
  constructor(configDirectory: string, logger: Logger) {
    this.#file = new ConfigFile({
      path: join(configDirectory, 'messageRequestMode.json'),
      shape: MessageRequestModeTable,
      content: () => this.table(),
      isOptional: true,
      logger,
    })
    this.#modes = this.#file.load()?.messageRequestModeMap ?? new Map()
  }

  get(topic: string, group: string): MessageRequestMode | undefined {
    return this.#modes.get(topic)?.get(group)
  }

  put(mode: MessageRequestMode): void {
    const groups = this.#modes.get(mode.topic) ?? new Map<string, MessageRequestMode>()
    this.#set(mode.topic, groups.set(mode.consumerGroup, mode))
  }

  /** The table as code 402 returns it. */
  table(): MessageRequestModeTable {
    return { messageRequestModeMap: this.#modes }
  }

  #set(topic: string, groups: GroupModes | undefined): void {
    if (groups === undefined) this.#modes.delete(topic)
    else this.#modes.set(topic, groups)
    this.#file.noteChange()
    this.keyed.journal.note(topic)
  }
}
