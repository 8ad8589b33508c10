/** Goal: a change that a broker has missed waits for that broker, also while it starts. */
import { expect, onTestFinished, test } from 'vitest'
import { LimitedLogger } from '../../../engine/base/limited-logger.ts'
import { silentLogger } from '../../../engine/base/logger.ts'
import { type Links, NO_GRPC } from '../../../net/grpc/forwarding/links.ts'
import { MissedChanges } from '../../../net/grpc/forwarding/missed-changes.ts'
import type { Call } from '../../../net/grpc/transport/call.ts'

test('a change is tried again while its broker serves no gRPC', async () => {
  let attemptCount = 0
  const start: Links['start'] = (_name, _call, _message, listener) => {
    attemptCount += 1
    listener.onEnd?.(NO_GRPC)
    return undefined as never
  }
  const changes = new MissedChanges({ start } as Links, new LimitedLogger(silentLogger))
  onTestFinished(() => changes.close())
  changes.add('b', { method: { name: 'SyncLiteSubscription' } } as Call, {})
  await expect.poll(() => attemptCount).toBeGreaterThan(1)
  expect(changes.has('b')).toBe(true)
})
