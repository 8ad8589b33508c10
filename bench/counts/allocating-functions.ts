/** Finds the functions of a broker that allocate, from a sampling heap profile of V8. */
import { join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../scripts/package-root.ts'
import { bytesText } from './costs-table.ts'
import type { CountRow } from './count-row.ts'
import { withWarmBrokers } from './warm-broker.ts'

/** Functions by their calls, each with the bytes that it allocated itself. */
export interface AllocationNode {
  readonly callFrame: { readonly functionName: string; readonly url: string }
  readonly selfSize: number
  readonly children: readonly AllocationNode[]
}

interface AllocatingFunction {
  /** As `append (engine/log/commit-log)`. */
  readonly name: string
  readonly bytes: number
}

/** Where Node's own functions are not called by the broker's. */
const NODE_NAME = "Node's own"

/**
 * Sums the bytes by function, the most first. What Node's functions allocate counts for the one
 * in `folder` that called them.
 */
export function allocatingFunctions(
  root: AllocationNode,
  folder: string,
): readonly AllocatingFunction[] {
  const sums = new Map<string, number>()
  const add = ({ callFrame, selfSize, children }: AllocationNode, caller: string): void => {
    const name = nameOf(callFrame, folder) ?? caller
    sums.set(name, (sums.get(name) ?? 0) + selfSize)
    for (const child of children) add(child, name)
  }
  add(root, NODE_NAME)
  return [...sums]
    .map(([name, bytes]) => ({ name, bytes }))
    .filter(({ bytes }) => bytes > 0)
    .toSorted((left, right) => right.bytes - left.bytes)
}

/** Undefined for a function outside of `folder`. */
function nameOf(
  { functionName, url }: AllocationNode['callFrame'],
  folder: string,
): string | undefined {
  if (!url.startsWith('file:')) return undefined
  const path = relative(folder, fileURLToPath(url))
  if (path.startsWith(`..${sep}`) || path.startsWith('bench')) return undefined
  return `${functionName || 'a function'} (${path.replace(/(\.bundle)?\.js$/, '')})`
}

const SHOWN_COUNT = 12
const BYTES_WIDTH = 10

/** Prints the functions that allocate most for each row, with their bytes for one burst. */
export function printAllocations(rows: readonly CountRow[], burstCount: number): Promise<void> {
  return withWarmBrokers(rows, async (own, broker, load) => {
    for (const row of own) {
      await broker.ask('sample')
      for (let count = 0; count < burstCount; count += 1) await load.runPaused(row, () => undefined)
      const functions = allocatingFunctions(await broker.ask('samples'), join(packageRoot, 'dist'))
      const lines = functions.slice(0, SHOWN_COUNT).map(({ name, bytes }) => {
        return `${bytesText(bytes / burstCount).padStart(BYTES_WIDTH)}  ${name}\n`
      })
      console.log(`${row.id}, bytes of a burst:\n${lines.join('')}`)
    }
  })
}
