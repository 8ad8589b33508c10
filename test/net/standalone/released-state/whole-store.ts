import { expect } from 'vitest'
import { verificationReport } from '../../../../net/cli/inspect/verification-report.ts'
import { verifyStore } from '../../../../workers/recovery/verify-store.ts'

/** `agena store verify --all` finds nothing. */
export async function expectWholeStore(directory: string): Promise<void> {
  const report = verificationReport(directory, await verifyStore(directory, { all: true }))
  expect(report).toMatchObject({ isDamaged: false })
}
