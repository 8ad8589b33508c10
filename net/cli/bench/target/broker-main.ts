/** The `agena` command as a child of `agena bench run`. It stops even if its parent is killed. */
import process from 'node:process'

process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'))
// A broker that fails to start must not wait for its parent.
process.channel?.unref()
await import('../../main.ts')
