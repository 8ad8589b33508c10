/**
 * A setup file of the test runner, for a run with AGENA_NETWORK_THREADS. Brokers in other processes
 * read that variable themselves. This gives the threads to every server in the test's own process.
 */
import { silentLogger } from '../../engine/base/logger.ts'
import { NetworkThreads } from '../../net/broker/network/network-threads.ts'
import { RemotingServer } from '../../net/remoting/remoting-server.ts'
import { Transport } from '../../net/remoting/transport.ts'

/** The runner loads this file again for each test file. */
const IS_SET_UP = Symbol.for('agena.network-threads')

if (!(IS_SET_UP in globalThis)) {
  Reflect.set(globalThis, IS_SET_UP, true)
  const count = Number(process.env['AGENA_NETWORK_THREADS'])
  const of = NetworkThreads.of.bind(NetworkThreads)
  NetworkThreads.of = (_setting, parts) => of(count, parts)
  const transport = new Transport()
  const threads = of(count, { transport, logger: silentLogger })
  const listen = RemotingServer.listen.bind(RemotingServer)
  RemotingServer.listen = (options, routes) => listen({ threads, ...options }, routes)
}
