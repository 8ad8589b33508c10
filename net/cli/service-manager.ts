import process from 'node:process'
import { describeError } from '../../engine/base/errors.ts'
import { stderrLogger } from '../../engine/base/logger.ts'
import { hrtime, setInterval } from '../../engine/base/real-timers.ts'
import { US_PER_MS } from '../../engine/base/units.ts'

const NS_PER_US = 1_000n

/** Tells systemd the state of a server (sd_notify). */
export interface ServiceManager {
  /** The server works. @param status a line for `systemctl status` */
  ready(status?: string): void
  /** It reads its settings again; {@link ready} ends that. */
  reloading(): void
  stopping(): void
}

/**
 * The service manager that started this process, if it wants to be told. While the event loop runs,
 * it also gets a sign of life as often as it asks for (`WatchdogSec`).
 */
export async function openServiceManager(): Promise<ServiceManager | undefined> {
  const { NOTIFY_SOCKET: socket, WATCHDOG_PID: pid, WATCHDOG_USEC: watchdogUs } = process.env
  if (socket === undefined || socket === '') return undefined
  const { sendDatagram } = await import('../../engine/file/posix.ts')
  const tell = (text: string): void => {
    try {
      sendDatagram(socket, text)
    } catch (error) {
      stderrLogger.warn(`cannot notify the service manager of "${text}": ${describeError(error)}`)
    }
  }
  const isWatched = watchdogUs !== undefined && (pid === undefined || pid === String(process.pid))
  if (isWatched) setInterval(tell, Number(watchdogUs) / US_PER_MS / 2, 'WATCHDOG=1').unref()
  return {
    ready: (status) => tell(status === undefined ? 'READY=1' : `READY=1\nSTATUS=${status}`),
    reloading: () => tell(`RELOADING=1\nMONOTONIC_USEC=${hrtime.bigint() / NS_PER_US}`),
    stopping: () => tell('STOPPING=1'),
  }
}
