/**
 * Lets sends, pulls and acks pass without decoding them. It rejects nothing: a request that does
 * not pass is decoded, and {@link AccessGuard} decides and explains.
 *
 * The permission of a subject (request code, address, user, topic and group) is looked up once, and
 * holds until a user, a policy or a setting changes. The signature is checked for every request.
 */
import { I32_BYTES, MIB } from '../../../../engine/base/units.ts'
import { copyBytes } from '../../../../engine/simd/copy-bytes.ts'
import type { Call, LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { NameTable, textsIn } from '../../../../engine/simd/name-table.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { ACCESS_KEY } from '../../../protocol/request-signature.ts'
import type { RequestScanner } from '../../../protocol/scanner/request-scanner.ts'
import type { Connection } from '../../../remoting/connection.ts'
import type { RawFrame } from '../../../remoting/frame-splitter.ts'
import { EMPTY_BODY } from '../../../remoting/remoting-command.ts'
import { connectionState } from '../../base/connection-state.ts'
import type { AccessGuard } from '../access-guard.ts'
import { CODE } from './guard-code.ts'
import {
  GUARD_ADDRESS,
  GUARD_ADDRESS_BYTES,
  GUARD_BYTES,
  GUARD_SUBJECT,
  GUARD_UNKNOWN_BYTES,
  STATE_WORDS,
} from './guard-memory.ts'
import { BLOCK_BYTES, KeyedHashes, padsOf } from './keyed-hashes.ts'

/** The fields of a subject, in their order. */
const SUBJECT_FIELDS = [ACCESS_KEY, 'b', 'topic', 'consumerGroup']
/** Requests whose permission depends on nothing else. */
const CODES: ReadonlySet<number> = new Set([
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.END_TRANSACTION,
  RequestCode.PULL_MESSAGE,
  RequestCode.LITE_PULL_MESSAGE,
  RequestCode.ACK_MESSAGE,
])
const SUBJECTS_BYTES = 3 * MIB

type Guard = Pick<AccessGuard, 'noteSigner' | 'permittedUser' | 'version'>

export class FrameGuard {
  /** `checkRequests(requests, count)` of assembly/index.ts. Call {@link begin} first. */
  readonly checkRequests: Call
  readonly #guard: Guard
  readonly #scanner: RequestScanner
  readonly #memory: LinearMemory
  readonly #at: number
  readonly #writeState: Call
  readonly #block: Buffer
  readonly #permitted: NameTable
  readonly #hashes: KeyedHashes
  #version: number

  constructor(scanner: RequestScanner, guard: Guard) {
    const { memory } = scanner
    this.#guard = guard
    this.#scanner = scanner
    this.#memory = memory
    this.#version = guard.version
    this.#hashes = new KeyedHashes(memory)
    const keys = { writeLongHash: this.#hashes.write.bind(this.#hashes) }
    const code = memory.load<'checkRequests' | 'place' | 'writeState'>(CODE, { keys })
    this.checkRequests = code.checkRequests
    this.#writeState = code.writeState
    this.#at = memory.allotAt(GUARD_BYTES)
    this.#block = memory.allot(BLOCK_BYTES)
    this.#permitted = new NameTable(memory, SUBJECTS_BYTES)
    code.place(this.#at, this.#permitted.at, Number(this.#hashes.isDirect))
  }

  /** Whether a request may pass. If not, it has to be decoded. */
  passes({ buffer, frameStart, bodyEnd }: RawFrame, connection: Connection): boolean {
    const { requestsAt, scanRequest } = this.#scanner
    const at = this.#scanner.locate(buffer, frameStart, bodyEnd)
    if (at < 0 || scanRequest(at, at + bodyEnd - frameStart, requestsAt) === 0) return false
    this.begin(connection)
    const hasPassed =
      this.checkRequests(requestsAt, 1) === 1 ||
      (this.resolve(connection) && this.checkRequests(requestsAt, 1) === 1)
    if (hasPassed) this.#guard.noteSigner(this.#lastUserName(), connection)
    return hasPassed
  }

  /** Prepares checks of requests from this connection. */
  begin(connection: Connection): void {
    if (this.#version !== this.#guard.version) this.forget()
    const { bornHost } = connectionState(connection)
    const { bytes, view } = this.#memory
    const addressBytes = bornHost.length - I32_BYTES
    copyBytes(bornHost, 0, addressBytes, bytes, this.#at + GUARD_ADDRESS)
    view.setInt32(this.#at + GUARD_ADDRESS_BYTES, addressBytes, true)
    view.setInt32(this.#at + GUARD_UNKNOWN_BYTES, 0, true)
  }

  /**
   * Looks up the permission that the last check did not know.
   * @returns whether there was one, and the user has it
   */
  resolve(connection: Connection): boolean {
    const { bytes, view } = this.#memory
    const length = view.getInt32(this.#at + GUARD_UNKNOWN_BYTES, true)
    if (length === 0) return false
    const subject = bytes.subarray(this.#at + GUARD_SUBJECT, this.#at + GUARD_SUBJECT + length)
    const request = { code: subject.readInt32LE(0), extFields: fieldsOf(subject), body: EMPTY_BODY }
    const user = CODES.has(request.code) && this.#guard.permittedUser(request, connection)
    if (!user) return false
    const states = this.#statesOf(user.password)
    const values = [this.#hashes.keyOf(user.password), 0] as const
    const name = subject.toString('latin1')
    const entry = { name, nameBytes: subject, itemCount: states.length, values }
    for (const [item, word] of states.entries()) this.#permitted.set(entry, item, word)
    return true
  }

  /** Permissions are looked up again. */
  forget(): void {
    this.#version = this.#guard.version
    this.#permitted.clear()
    this.#hashes.clear()
  }

  /** The user in the subject of the last check. It follows the address. */
  #lastUserName(): string {
    const { bytes, view } = this.#memory
    const addressAt = this.#at + GUARD_SUBJECT + I32_BYTES
    const userAt = addressAt + I32_BYTES + view.getInt32(addressAt, true)
    const start = userAt + I32_BYTES
    return bytes.toString('utf8', start, start + view.getInt32(userAt, true))
  }

  /** The states of SHA-1 after the inner and the outer pad of an HMAC. */
  #statesOf(password: string): number[] {
    const block = this.#block
    return padsOf(password).flatMap((pad) => {
      block.set(pad)
      this.#writeState(block.byteOffset, block.byteOffset)
      return [...new Int32Array(block.buffer, block.byteOffset, STATE_WORDS)]
    })
  }
}

/** The fields in a subject. A missing one is empty, which means the same for permissions. */
function fieldsOf(subject: Buffer): Map<string, string> {
  const [_address, ...values] = textsIn(subject.subarray(I32_BYTES))
  return new Map(SUBJECT_FIELDS.map((name, index) => [name, values[index]!]))
}
