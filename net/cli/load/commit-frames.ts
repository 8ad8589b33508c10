/**
 * Commits the messages of a load that sends in transactions. A commit is one-way, as that of the
 * Java client, and says where the broker has stored the half message:
 *
 *   response: …"msgId":"7F0000012A9F000000000001C8F2","queueId":"3","queueOffset":"117",…
 *                                   ~~~~~~~~~~~~~~~~                               ~~~
 *   commit:   …"commitLogOffset":"116978",…"tranStateTableOffset":"117",…
 */
import { TRANSACTION_COMMIT_TYPE } from '../../../engine/format/sys-flag.ts'
import { RequestCode } from '../../protocol/request-code.ts'
import { digitCountOf, writeDigits } from '../../remoting/decimal.ts'
import type { RawFrame } from '../../remoting/frame-splitter.ts'
import { FLAG_ONEWAY } from '../../remoting/remoting-command.ts'
import { LoadError } from './errors.ts'
import { copyFew, DIGIT_MARK, FrameTemplate, type Stamper } from './frame-template.ts'
import type { LoadOutput } from './load-output.ts'
import type { LoadSigner } from './load-signer.ts'
import { OPAQUE_FIRST } from './opaque-slots.ts'
import { ResponseField } from './response-field.ts'
import type { TopicNames } from './topic-names.ts'

export interface CommitShape {
  readonly brokerName: string
  readonly topics: TopicNames
  readonly signer?: LoadSigner | undefined
}

const Stamp = { PHYSICAL_OFFSET: 0, QUEUE_OFFSET: 1, ID: 2 } as const
/** More than the width of any value. */
const WIDTHS = 128
const OFFSET_HEX_DIGITS = 16
const HEX_VALUES = Uint8Array.from({ length: 0x80 }, (_, code) => {
  return Number.parseInt(String.fromCharCode(code), 16)
})

/** Builds the commits for one broker. */
export class CommitFrames implements Stamper {
  readonly #shape: CommitShape
  /** By producer group, and by a number made of the topic and the widths of the values. */
  readonly #templates = new Map<string, Map<number, FrameTemplate>>()
  readonly #offsetId = new ResponseField('msgId')
  readonly #queueOffset = new ResponseField('queueOffset')
  readonly #id = new ResponseField('transactionId')
  #response: Buffer = Buffer.alloc(0)
  #physicalOffset = 0
  #count = 0

  constructor(shape: CommitShape) {
    this.#shape = shape
  }

  /**
   * Adds the commit of a message to `output`.
   * @throws {LoadError} `LOAD_REFUSED` when the response to its send does not say where it is
   */
  write(output: LoadOutput, group: string, topicIndex: number, response: RawFrame): void {
    this.#read(response)
    const widths =
      (this.#id.bytes * WIDTHS + this.#queueOffset.bytes) * WIDTHS +
      digitCountOf(this.#physicalOffset)
    const key = widths * this.#shape.topics.count + topicIndex
    const template = this.#templates.get(group)?.get(key) ?? this.#create(group, topicIndex, key)
    this.#count = (this.#count + 1) % OPAQUE_FIRST
    template.write(output, OPAQUE_FIRST + this.#count, this)
  }

  stamp(stamp: number, target: Buffer, at: number, bytes: number): void {
    const { start } = stamp === Stamp.ID ? this.#id : this.#queueOffset
    if (stamp === Stamp.PHYSICAL_OFFSET) writeDigits(target, at, this.#physicalOffset, bytes)
    else copyFew(this.#response, start, target, at, bytes)
  }

  #read(response: RawFrame): void {
    const { buffer, headerStart, headerEnd } = response
    const offsetId = this.#offsetId
    if (!(offsetId.find(response) && this.#queueOffset.find(response) && this.#id.find(response))) {
      const header = buffer.toString('utf8', headerStart, headerEnd)
      throw new LoadError('LOAD_REFUSED', `a response does not locate its half message: ${header}`)
    }
    let offset = 0
    const end = offsetId.start + offsetId.bytes
    for (let at = end - OFFSET_HEX_DIGITS; at < end; at++)
      offset = offset * 16 + HEX_VALUES[buffer[at]!]!
    this.#physicalOffset = offset
    this.#response = buffer
  }

  /** With the fields of `EndTransactionRequestHeader`. */
  #create(group: string, topicIndex: number, key: number): FrameTemplate {
    const { brokerName, topics, signer } = this.#shape
    // A name may have a single `^`. The offset of every record but the first has several digits.
    const physical =
      this.#physicalOffset === 0 ? '' : '^'.repeat(digitCountOf(this.#physicalOffset))
    const queueOffset = DIGIT_MARK.repeat(this.#queueOffset.bytes)
    const id = '!'.repeat(this.#id.bytes)
    const fields = new Map([
      ['topic', topics.at(topicIndex)],
      ['producerGroup', group],
      ['tranStateTableOffset', queueOffset],
      ['commitLogOffset', physical || '0'],
      ['commitOrRollback', String(TRANSACTION_COMMIT_TYPE)],
      ['fromTransactionCheck', 'false'],
      ['msgId', id],
      ['transactionId', id],
      ['bname', brokerName],
    ])
    const request = { code: RequestCode.END_TRANSACTION, flag: FLAG_ONEWAY, fields }
    const template = new FrameTemplate({ ...request, marks: [physical, queueOffset, id] }, signer)
    this.#templates.set(group, (this.#templates.get(group) ?? new Map()).set(key, template))
    return template
  }
}
