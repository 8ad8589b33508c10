import process from 'node:process'
import type { AdminClient } from '../client/admin/admin-client.ts'
import { EXIT_FAILURE } from './exit-codes.ts'
import { reportFailure } from './failure.ts'

/** Names the masters that are not registered. The command goes on without them, but fails. */
export async function reportMissingMasters(admin: AdminClient): Promise<void> {
  const missing = await admin.brokers.missing('masters')
  if (missing === undefined) return
  reportFailure(missing)
  process.exitCode = EXIT_FAILURE
}

/** Only warns: a missing master need not have the topic or group whose figures are shown. */
export async function warnOfMissingMasters(admin: AdminClient): Promise<void> {
  const missing = await admin.brokers.missing('masters')
  if (missing !== undefined) process.stderr.write(`warning: ${missing.message}\n`)
}
