/**
 * The `agena` command as a child of `agena bench run`. It stops even if its parent is killed.
 * Its shards inherit the flag that loads this module, so that they handle the signal too.
 */
import process from 'node:process'

type PageCache = typeof import('../host/page-cache.ts')

/** The package has only bundles. This one is loaded late, to leave other measurements alone. */
const PAGE_CACHE_BUNDLE = '../../bundle/page-cache.js'
const DROP_SIGNAL: PageCache['DROP_SIGNAL'] = 'SIGUSR2'
const SHARD_FLAG = `--import=${import.meta.url}`

process.on(DROP_SIGNAL, () => {
  void import(PAGE_CACHE_BUNDLE).then((bundle: PageCache) => bundle.dropLogPageTables())
})
if (!process.execArgv.includes(SHARD_FLAG)) {
  process.execArgv.push(SHARD_FLAG)
  process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'))
  // A broker that fails to start must not wait for its parent.
  process.channel?.unref()
  await import('../../main.ts')
}
