import { setTimeout as sleep } from 'node:timers/promises'
import { ClientError } from '../../net/client/index.ts'

const ATTEMPTS_MAX = 200
const RETRY_MS = 100

/** Under full load a slave may leave the in-sync set, or the master may change. */
export async function retried<T>(request: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await request()
    } catch (error) {
      if (!(error instanceof ClientError) || attempt === ATTEMPTS_MAX) throw error
      await sleep(RETRY_MS)
    }
  }
}
