/** Makes the hints of this thread lie, fail and come short, as on other hosts. */
import { constants } from 'node:os'
import { fileAccess } from '../../engine/file/file-access.ts'
import { libc } from '../../engine/file/libc.ts'
import { memoryAt } from '../../engine/file/posix.ts'
import type { SeededRandom } from './seeded-random.ts'

const { EAGAIN, EINTR, EINVAL, EIO, ENOMEM, ENOSYS, ENOTSUP, EPERM } = constants.errno
const ERRORS = [EAGAIN, EINTR, EINVAL, EIO, ENOMEM, ENOSYS, ENOTSUP, EPERM]
const LENGTH_AT = 8

/**
 * - `mixed`: each call draws what it does
 * - the others: no hint ever finds anything, and that is how `preadv2` says so
 */
export const LIES = ['mixed', 'zero', 'one byte', 'not in memory', 'error'] as const
export type Lie = (typeof LIES)[number]

export function lyingHints(random: SeededRandom, lie: Lie = random.pick(LIES)): Disposable {
  if (fileAccess() === 'portable') return { [Symbol.dispose]() {} }
  const calls = libc()
  const real = { ...calls }
  let pendingError: number | undefined
  const fail = (error = random.pick(ERRORS)): number => {
    pendingError = error
    return -1
  }
  /** Does nothing, or nothing but fail. */
  const advice = () => (random.below(2) === 0 ? 0 : -1)

  calls.errno = () => {
    const error = pendingError ?? real.errno()
    pendingError = undefined
    return error
  }
  calls.mincore = (_, length, pages) => {
    if (lie === 'error') return fail(ENOMEM)
    if (lie === 'mixed' && random.below(4) === 0) return fail()
    const answers = memoryAt(pages as number, (length as number) / real.pageBytes)
    answers.fill(lie === 'mixed' ? random.below(2) : 0)
    return 0
  }
  calls.preadv2 = (fd, vector, ...rest) => {
    const now = lie === 'mixed' ? random.pick(LIES) : lie
    if (now === 'zero') return 0
    if (now === 'not in memory') return fail(EAGAIN)
    if (now === 'error') return fail(lie === 'mixed' ? undefined : EIO)
    const length = memoryAt((vector as number) + LENGTH_AT, 8)
    const wanted = Number(length.readBigUInt64LE())
    const granted = now === 'one byte' ? 1 : 1 + random.below(2 * wanted + 1)
    length.writeBigUInt64LE(BigInt(Math.min(wanted, granted)))
    return real.preadv2?.(fd, vector, ...rest) ?? fail(ENOSYS)
  }
  Object.assign(calls, { madvise: advice, fadvise: advice, syncRange: advice, syscall: advice })
  return { [Symbol.dispose]: () => void Object.assign(calls, real) }
}
