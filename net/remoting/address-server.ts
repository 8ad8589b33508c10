/** RocketMQ's address server: an HTTP endpoint that lists name servers (DefaultTopAddressing). */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { timeoutSignal } from '../../engine/base/real-timers.ts'
import { isAddress } from './address.ts'
import { lookup } from './host-lookup.ts'

const RESPONSE_CHARS_MAX = 65_536

/**
 * Whether `value` is the URL of an address server, such as `http://host:8080/rocketmq/nsaddr`.
 * Clients also accept a name server itself as a URL, which ends in `host:port`.
 */
export function isAddressServer(value: unknown): boolean {
  if (typeof value !== 'string' || !/^https?:\/\//.test(value) || !URL.canParse(value)) return false
  const { pathname, username, password } = new URL(value)
  // The URL appears in logs and in the broker's settings.
  return pathname !== '/' && !/:\d+$/.test(pathname) && username + password === ''
}

/** The `host:port` in the first line of the response. Rejects unless there is at least one. */
export async function fetchNameServers(url: string, timeoutMs: number): Promise<readonly string[]> {
  const { get } = url.startsWith('https:') ? await import('node:https') : await import('node:http')
  const request = get(url, { agent: false, lookup, signal: timeoutSignal(timeoutMs) })
  // After the response has begun, its stream reports the same error.
  request.on('error', () => undefined)
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`)
    let text = ''
    for await (const chunk of response.setEncoding('latin1')) {
      text += chunk
      if (text.length > RESPONSE_CHARS_MAX) throw new Error('the response is larger than 64 KiB')
    }
    const [line = ''] = text.trim().split(/[\r\n]/, 1)
    const addresses = line.split(';').flatMap((item) => item.trim() || [])
    if (addresses.length > 0 && addresses.every(isAddress)) return addresses
    throw new Error('the response is not a list of host:port, separated by ;')
  } finally {
    request.destroy()
  }
}
