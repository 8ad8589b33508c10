/**
 * Runs one elected group through its schedules. It is a program, so that it can run with its
 * clients inside the group's network. It prints a summary, and then what failed to standard error.
 *
 *     node cluster-main.js REQUEST_AS_JSON
 */
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { JavaToolbox } from '../../interop/java-toolbox.ts'
import { electedGroup, tieredGroup } from './capabilities.ts'
import { type Plan, runCluster } from './cluster-run.ts'
import { coveringSchedule, uncovered } from './coverage.ts'
import { describeFindings, describeShortest } from './failure-report.ts'
import { generateSchedule, parseSchedule, type Step } from './schedule.ts'
import { GroupNetwork } from './servers/group-network.ts'

/** The schedules, which run in this order. */
export interface Schedules {
  /** Steps as text. */
  readonly text?: string
  /** The seed of a schedule that covers every operation and fault. */
  readonly coveringSeed?: number
  readonly seeds?: readonly number[]
}

export interface ClusterRequest extends Schedules {
  /** Steps of the seeds to leave out, by name or `parameter=value`. */
  readonly leftOut: readonly string[]
  readonly shortenMs: number
  readonly hasTier: boolean
  readonly hasJava: boolean
  /** The process that has started this one in its {@link GroupNetwork}. */
  readonly networkOwnerPid: number | undefined
}

function planOf({ text = '', coveringSeed, seeds = [], leftOut }: ClusterRequest): Plan {
  const isWanted = ({ name, chosen }: Step): boolean => {
    const words = [name, ...Object.entries(chosen).map((pair) => pair.join('='))]
    return !words.some((word) => leftOut.includes(word))
  }
  return function* (operations, effective) {
    yield* parseSchedule(text, operations)
    if (coveringSeed !== undefined) yield* coveringSchedule(coveringSeed, operations, effective)
    for (const [at, seed] of seeds.entries()) {
      // Each seed ends with the liveness checks. The run itself adds those of the last one.
      if (at > 0) yield* parseSchedule('conclude', operations)
      yield* generateSchedule(seed, operations).filter(isWanted)
    }
  }
}

/** @returns whether the run has passed */
async function run(request: ClusterRequest): Promise<boolean> {
  const { networkOwnerPid: ownerPid, shortenMs } = request
  const network = ownerPid === undefined ? undefined : new GroupNetwork(ownerPid)
  const setup = request.hasTier ? tieredGroup() : electedGroup(network)
  using scratch = temporaryFolder('cluster-java')
  await using java = request.hasJava ? await JavaToolbox.start(scratch.path) : undefined
  const result = await runCluster(setup, planOf(request), java)
  console.log(result.summary)
  if (result.findings.length > 0) {
    console.error(describeFindings(result))
    const rerun = (steps: readonly Step[]) => runCluster(setup, () => steps, java)
    if (shortenMs > 0) console.error(await describeShortest(result, rerun, shortenMs))
    return false
  }
  if (request.coveringSeed === undefined) return true
  const missing = uncovered(result.operations, result.effective)
  if (missing.length > 0) console.error(`these never took effect: ${missing.join('; ')}`)
  return missing.length === 0
}

process.exitCode = (await run(JSON.parse(process.argv[2]!))) ? 0 : 1
