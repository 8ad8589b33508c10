/** Forwards TCP ports as Docker's userland proxy does. Arguments: `IP:PORT:HOST:PORT` each. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import process from 'node:process'
import { pipeline } from 'node:stream'

for (const mapping of process.argv.slice(2)) {
  const [ip, published, host, port] = mapping.split(':')
  const server = createServer((client) => {
    // A failure of one side closes both, which is all that the peers should see.
    pipeline(client, connect({ host, port: Number(port) }), client, () => undefined)
  })
  await once(server.listen(Number(published), ip), 'listening')
}
console.log('ready')
