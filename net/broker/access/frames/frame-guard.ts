/**
 * Lets sends, pulls and acks pass without decoding them. It rejects nothing: a request that does
 * not pass is decoded, and {@link AccessGuard} decides and explains.
 *
 * The permission of a subject (request code, address, user, topic and group) is looked up once, and
 * holds until a user, a policy or a setting changes. The signature is checked for every request,
 * here or in a network thread.
 */
import { I32_BYTES } from '../../../../engine/base/units.ts'
import { copyBytes } from '../../../../engine/simd/copy-bytes.ts'
import type { Call, LinearMemory } from '../../../../engine/simd/linear-memory.ts'
import { textsIn } from '../../../../engine/simd/name-table.ts'
import { RequestCode } from '../../../protocol/request-code.ts'
import { ACCESS_KEY } from '../../../protocol/request-signature.ts'
import type { RequestScanner } from '../../../protocol/scanner/request-scanner.ts'
import type { Connection } from '../../../remoting/connection.ts'
import type { RawFrame } from '../../../remoting/frame-splitter.ts'
import { EMPTY_BODY } from '../../../remoting/remoting-command.ts'
import { connectionState, type Signer } from '../../base/connection-state.ts'
import type { AccessGuard } from '../access-guard.ts'
import { GUARD_HOST, GUARD_KEY, GUARD_SUBJECT, GUARD_UNKNOWN_BYTES } from './guard-memory.ts'
import { KeyTable, type SigningKey } from './key-table.ts'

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

type Guard = Pick<AccessGuard, 'noteSigner' | 'permittedUser' | 'version'>

export class FrameGuard {
  /** `checkRequests` of assembly/index.ts. Call {@link begin} first. */
  readonly checkRequests: Call
  readonly #guard: Guard
  readonly #scanner: RequestScanner
  readonly #memory: LinearMemory
  readonly #at: number
  readonly #permitted: KeyTable
  /** In the order of their numbers. */
  #keys: SigningKey[] = []
  #firstKeyNumber = 1
  #version: number

  constructor(scanner: RequestScanner, guard: Guard) {
    this.#guard = guard
    this.#scanner = scanner
    this.#memory = scanner.memory
    this.#version = guard.version
    this.#permitted = new KeyTable(scanner.memory)
    this.#at = this.#permitted.at
    this.checkRequests = this.#permitted.checkRequests
  }

  /** Those of the permitted subjects. The list only grows, until another one replaces it. */
  get keys(): readonly SigningKey[] {
    return this.#keys
  }

  /** Whether a request may pass. If not, it has to be decoded. */
  passes({ buffer, frameStart, bodyEnd }: RawFrame, connection: Connection): boolean {
    const { requestsAt, scanRequest } = this.#scanner
    const at = this.#scanner.locate(buffer, frameStart, bodyEnd)
    if (at < 0 || scanRequest(at, at + bodyEnd - frameStart, requestsAt) === 0) return false
    this.begin()
    const { bytes, view } = this.#memory
    const { bornHost } = connectionState(connection)
    const host = this.#at + GUARD_HOST
    const hostBytes = copyBytes(bornHost, 0, bornHost.length, bytes, host) - host
    const hasPassed =
      this.checkRequests(requestsAt, 1, host, hostBytes) === 1 ||
      (this.resolve(connection) && this.checkRequests(requestsAt, 1, host, hostBytes) === 1)
    if (!hasPassed) return false
    const key = this.#keys[view.getInt32(this.#at + GUARD_KEY, true) - this.#firstKeyNumber]!
    this.#guard.noteSigner(key.userName, connection)
    return true
  }

  /** Prepares checks. */
  begin(): void {
    if (this.#version !== this.#guard.version) this.forget()
    this.#memory.view.setInt32(this.#at + GUARD_UNKNOWN_BYTES, 0, true)
  }

  /**
   * Looks up the permission that the last check did not know.
   * @param connection has sent all requests since {@link begin}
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
    this.#permitted.add(subject, this.#keyOf(user))
    return true
  }

  /** Permissions are looked up again. */
  forget(): void {
    this.#version = this.#guard.version
    this.#permitted.clear()
    this.#firstKeyNumber += this.#keys.length
    this.#keys = []
  }

  #keyOf({ name, password }: Signer): SigningKey {
    const known = this.#keys.find(({ userName }) => userName === name)
    if (known !== undefined) return known
    const key = { number: this.#firstKeyNumber + this.#keys.length, userName: name, password }
    this.#keys.push(key)
    return key
  }
}

/** The fields in a subject. A missing one is empty, which means the same for permissions. */
function fieldsOf(subject: Buffer): Map<string, string> {
  const [_address, ...values] = textsIn(subject.subarray(I32_BYTES))
  return new Map(SUBJECT_FIELDS.map((name, index) => [name, values[index]!]))
}
