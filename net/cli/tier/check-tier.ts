/** `agena store tier verify`. */
import process from 'node:process'
import { byteText } from '../../../engine/base/written-units.ts'
import { verifyTier } from '../../../workers/tier/verify-tier.ts'
import { EXIT_FAILURE } from '../exit-codes.ts'
import { reportFailure } from '../failure.ts'
import type { FoundTier, TierOutput } from './found-tier.ts'

export async function checkTier({ download, location, objects }: FoundTier): Promise<TierOutput> {
  const { failure, ...found } = await download('verify', (show) => verifyTier(objects, show))
  const { checkedBytes, checkedCount, faults, skippedCount } = found
  const isDamaged = faults.length > 0
  const isComplete = failure === undefined
  if (!isComplete) reportFailure(failure)
  if (isDamaged || !isComplete) process.exitCode = EXIT_FAILURE
  const lines = [
    `${location}: checked ${checkedCount} objects, ${byteText(checkedBytes)}`,
    ...(skippedCount > 0 ? [`skipped, because the writer replaced them: ${skippedCount}`] : []),
    ...faults.map(({ key, fault }) => `${key}: ${fault}`),
    isDamaged ? 'DAMAGED' : isComplete ? 'no corruption' : 'INCOMPLETE',
  ]
  return { json: { location, isDamaged, isComplete, ...found }, text: `${lines.join('\n')}\n` }
}
