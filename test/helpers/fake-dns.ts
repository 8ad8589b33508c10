import { promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import { onTestFinished, vi } from 'vitest'

/**
 * Replaces DNS lookups until the test ends, so that none leaves the machine. The records may
 * change; other names do not exist.
 */
export function fakeDns(records: Readonly<Record<string, readonly string[]>>): void {
  const lookup = async (name: string) => {
    const found = records[name] ?? []
    if (found.length === 0) throw new Error(`getaddrinfo ENOTFOUND ${name}`)
    return found.map((address) => ({ address, family: isIP(address) }))
  }
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
  onTestFinished(() => spy.mockRestore())
}
