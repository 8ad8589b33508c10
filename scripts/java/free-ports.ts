import { createServer, type Server } from 'node:net'

/**
 * Linux takes ports for outgoing connections from a higher range, so none of them takes a port
 * before it is used. A process owns a block of this range while it listens on its first port, so
 * test runs on the same machine never get the same port.
 */
const FIRST_PORT = 20_000
const BLOCK_PORTS = 40
const BLOCK_COUNT = 300
/** A Java broker listens on `listenPort`, on the port two below it, and on the one above it. */
const BROKER_PORTS = 4
const LISTEN_PORT_STEP = 2
const SHARD_PORTS = 10

/** The ports of the last block that have not been returned yet. */
let unused = { next: 0, end: 0 }

/** Finds a free port. */
export function freePort(): Promise<number> {
  return freeRange(1)
}

/** Finds a free port for a Java broker, which also listens on neighbouring ports. */
export async function freeBrokerPort(): Promise<number> {
  return (await freeRange(BROKER_PORTS)) + LISTEN_PORT_STEP
}

/** Finds ports for the first of up to three shards. Those of the others are 10 and 20 higher. */
export async function freeShardPorts(count: number): Promise<Record<'broker' | 'grpc', number>> {
  const first = await freeRange(count * SHARD_PORTS)
  return { broker: first + LISTEN_PORT_STEP, grpc: first + BROKER_PORTS }
}

/** Returns the first of `count` successive ports. */
async function freeRange(count: number): Promise<number> {
  for (;;) {
    if (unused.next + count > unused.end) unused = await claimBlock()
    const first = unused.next
    unused.next += count
    if (await areFree(first, count)) return first
  }
}

async function claimBlock(): Promise<typeof unused> {
  // The servers of a process that has just ended may still use its block.
  const start = Math.floor(Math.random() * BLOCK_COUNT)
  for (let step = 0; step < BLOCK_COUNT; step++) {
    const port = FIRST_PORT + ((start + step) % BLOCK_COUNT) * BLOCK_PORTS
    const claim = await listen(port)
    if (claim === undefined) continue
    claim.unref()
    return { next: port + 1, end: port + BLOCK_PORTS }
  }
  throw new Error('no free port')
}

async function areFree(first: number, count: number): Promise<boolean> {
  for (let port = first; port < first + count; port++) {
    const server = await listen(port)
    if (server === undefined) return false
    await new Promise((resolve) => {
      server.close(resolve)
    })
  }
  return true
}

/** Returns undefined if another program has the port. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined)
      else reject(error)
    })
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}
