/**
 * The last in-sync set that a member has heard of, in `agena/in-sync-set`. From these records, a
 * new controller learns which members it must wait for before an election.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeError } from '../../../engine/base/errors.ts'
import type { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { pathExists } from '../../../engine/base/path-exists.ts'
import { storeLayout } from '../../../engine/file/store-layout.ts'
import { replaceStoreFile } from '../../../engine/file/store-writes.ts'
import type { FormerSet } from '../../controller/group-state.ts'
import type { GroupView } from '../../controller/replica-rules.ts'

/** The epoch, the epoch of the set, and the ids. */
const RECORD = /^\d{1,9}( \d{1,9}){2,}\n$/

export class LastSet {
  /** Resolves when the last {@link note} is saved, or has failed. */
  saved: Promise<void> = Promise.resolve()
  readonly #path: string
  readonly #log: LimitedLogger
  #text: string

  constructor(storeDirectory: string, log: LimitedLogger) {
    this.#path = join(storeLayout(storeDirectory).work, 'in-sync-set')
    this.#log = log
    this.#text = pathExists(this.#path) ? readFileSync(this.#path, 'latin1') : ''
  }

  /** @param logEpoch a later one than the record's shows that another program has had the store */
  read(logEpoch: number): FormerSet {
    const [epoch = 0, setEpoch = 0, ...set] = this.#text.split(' ').map(Number)
    const isValid = RECORD.test(this.#text) && epoch >= logEpoch
    return isValid ? { epoch, setEpoch, set } : { epoch: logEpoch, setEpoch: 0, set: [] }
  }

  /** Includes the sets that a master has asked for: the controller may have granted them. */
  note({ epoch, setEpoch, set, asked }: GroupView): void {
    const text = `${[epoch, setEpoch, ...new Set([set, ...asked.values()].flat())].join(' ')}\n`
    if (epoch === 0 || text === this.#text) return
    this.#text = text
    this.saved = this.saved
      .then(() => (text === this.#text ? replaceStoreFile(this.#path, text) : undefined))
      .catch((error: unknown) => {
        this.#log.warn('last set', `cannot save the in-sync set: ${describeError(error)}`)
      })
  }
}
