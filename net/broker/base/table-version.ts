import { systemClock } from '../../../engine/base/real-timers.ts'
import { DataVersion, sameDataVersion } from '../../protocol/data-version.ts'
import { decodeBody, object, optional } from '../../protocol/json-shape.ts'
import { createRequest } from '../../remoting/remoting-command.ts'
import type { PolledMaster } from './table.ts'

const Versioned = object({ dataVersion: optional(DataVersion) })

/** The version of a table that name servers and `mqadmin` compare (DataVersion). */
export class TableVersion {
  #version: DataVersion = { counter: 0, stateVersion: 0, timestamp: systemClock() }

  get value(): DataVersion {
    return this.#version
  }

  /** Continues from a saved version. */
  restore(saved: DataVersion | undefined): void {
    if (saved !== undefined) this.#version = saved
  }

  /** @param stateVersion raised when the master changes. @default as before */
  next(stateVersion: number = this.#version.stateVersion): void {
    const { counter } = this.#version
    this.#version = { counter: counter + 1, stateVersion, timestamp: systemClock() }
  }
}

/**
 * Polls a large table: first a page with one entry, which has the version too.
 * @returns undefined when the master has the `known` version
 */
export async function pollVersioned(
  master: PolledMaster,
  known: DataVersion,
  { code, smallPage }: { readonly code: number; readonly smallPage: Record<string, string> },
): Promise<Buffer | undefined> {
  const extFields = new Map(Object.entries(smallPage))
  const page = await master.ask(createRequest(code, { extFields }))
  const { dataVersion } = decodeBody(Versioned, page.body)
  if (dataVersion !== undefined && sameDataVersion(known, dataVersion)) return undefined
  return (await master.ask(createRequest(code))).body
}
