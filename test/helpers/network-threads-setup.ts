/**
 * A setup file of the test runner, for a run with AGENA_NETWORK_THREADS. Brokers in other processes
 * read that variable themselves. This gives the threads to every server in the test's own process.
 * With `auto`, their plain sockets move between the event loop and a thread all the time.
 */
import { silentLogger } from '../../engine/base/logger.ts'
import { clearInterval, setInterval } from '../../engine/base/real-timers.ts'
import { NetworkThreads, type ThreadsParts } from '../../net/broker/network/network-threads.ts'
import { Placement } from '../../net/broker/network/placement.ts'
import { RemotingServer } from '../../net/remoting/remoting-server.ts'
import { Transport } from '../../net/remoting/transport.ts'

/** The runner loads this file again for each test file. */
const IS_SET_UP = Symbol.for('agena.network-threads')
const MOVE_MS = 10

if (!(IS_SET_UP in globalThis)) {
  Reflect.set(globalThis, IS_SET_UP, true)
  const setting = process.env['AGENA_NETWORK_THREADS']
  const of = NetworkThreads.of.bind(NetworkThreads)
  NetworkThreads.of = (_setting, parts) =>
    setting === 'auto' ? restless(parts) : of(Number(setting), parts)
  const threads = NetworkThreads.of('auto', { transport: new Transport(), logger: silentLogger })
  await threads.whenStarted()
  const listen = RemotingServer.listen.bind(RemotingServer)
  RemotingServer.listen = (options, routes) => listen({ threads, ...options }, routes)
}

function restless(parts: ThreadsParts): NetworkThreads {
  Placement.prototype.moves = (sockets, [thread]) =>
    Array.from(sockets, (socket) => [socket, socket.thread === undefined ? thread : undefined])
  const threads = new NetworkThreads({ count: 1, followsLoad: true }, { ...parts, tls: 'possible' })
  const timer = setInterval(() => threads.everySecond(), MOVE_MS).unref()
  const close = threads.close.bind(threads)
  threads.close = () => close().finally(() => clearInterval(timer))
  return threads
}
