/**
 * Goal: systemd learns when a server is ready, reads its settings again, and stops.
 * Method: a socket as systemd makes it, which needs Python because Node has none of this kind.
 */
import { execFileSync, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { AgenaProcess } from '../../helpers/agena-process.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'

const RECEIVER = `
import socket, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
print('bound', flush=True)
while True: print(repr(manager.recv(4096).decode()), flush=True)
`

test.skipIf(!hasPython())('the service manager is told the state of a server', async () => {
  using folder = temporaryFolder('notify')
  const socket = join(folder.path, 'notify')
  const path = join(folder.path, 'namesrv.conf')
  writeFileSync(path, 'listenPort=0\n')
  const receiver = spawn('python3', ['-c', RECEIVER, socket])
  let told = ''
  receiver.stdout.on('data', (chunk) => {
    told += String(chunk)
  })
  try {
    await expect.poll(() => told).toContain('bound')
    const env = { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '100000' }
    await using server = new AgenaProcess(['namesrv', '-c', path], { env })
    const { namesrv } = await server.ready()
    await expect.poll(() => told).toContain(`READY=1\\nSTATUS=namesrv=${namesrv}`)
    await expect.poll(() => told).toContain('WATCHDOG=1')
    server.child.kill('SIGHUP')
    await expect.poll(() => told).toMatch(/RELOADING=1\\nMONOTONIC_USEC=\d+'\n(.*\n)*'READY=1'/)
    await server.stop()
    await expect.poll(() => told).toContain('STOPPING=1')
  } finally {
    receiver.kill()
  }
})

function hasPython(): boolean {
  try {
    execFileSync('python3', ['--version'])
    return true
  } catch {
    return false
  }
}
