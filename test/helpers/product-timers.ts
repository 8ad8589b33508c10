/** The product ignores fake timers and spies on global timers. These functions apply them to it. */
import { vi } from 'vitest'
import { replaceTimers } from '../../engine/base/real-timers.ts'

export function useFakeTimers(options?: Parameters<typeof vi.useFakeTimers>[0]): void {
  vi.useFakeTimers(options)
  replaceTimers(globalThis)
}

export function useRealTimers(): void {
  vi.useRealTimers()
  replaceTimers()
}

/** Gives the product the global timers as they are now. */
export function useGlobalTimers(): Disposable {
  replaceTimers(globalThis)
  return { [Symbol.dispose]: () => replaceTimers() }
}
