/**
 * Notices a server that has moved: its machine was lost, and its name now has another address, as
 * that of a pod has. Nothing closes the connections to the old address, and TCP needs many minutes
 * to give them up.
 */
import { isIP, type Socket } from 'node:net'
import { clearTimeout, setTimeout } from '../../engine/base/real-timers.ts'
import { RemotingError } from './errors.ts'
import { hasLostAddress } from './host-lookup.ts'
import { createRequest } from './remoting-command.ts'
import type { SocketConnection } from './socket-connection.ts'

const CHECK_MS = 5_000
const PROBE_MS = 3_000
/** QUERY_BROKER_OFFSET, which is obsolete: every server responds that it does not support it. */
const PROBE_CODE = 13

/**
 * Ends a connection to a host name when it is silent, the name no longer has its address, and a
 * probe gets no response. The probe spares servers behind names that rotate their addresses.
 */
export function endWhenMoved(connection: SocketConnection, socket: Socket, host: string): void {
  const { remoteAddress } = socket
  if (isIP(host) !== 0 || remoteAddress === undefined) return
  let checkedBytes = socket.bytesRead
  const isSilent = (): boolean => connection.callable && socket.bytesRead === checkedBytes
  const check = async (): Promise<void> => {
    if (isSilent() && (await hasLostAddress(host, remoteAddress)) && isSilent()) {
      await Promise.allSettled([connection.invoke(createRequest(PROBE_CODE), PROBE_MS)])
      const message = `${host} has moved, and its old address ${remoteAddress} does not respond`
      if (isSilent()) socket.destroy(new RemotingError('REMOTING_CONNECTION_CLOSED', message))
    }
    checkedBytes = socket.bytesRead
    if (!socket.destroyed) timer = checkLater()
  }
  const checkLater = () => setTimeout(() => void check(), CHECK_MS).unref()
  let timer = checkLater()
  socket.once('close', () => clearTimeout(timer))
}
