/**
 * Goal: the program of the manual that stores orders in a database loses no message and sends none
 * too many, wherever it is killed.
 * Method: the program runs as printed, with a real PostgreSQL. A module that is loaded before it
 * kills the process with SIGKILL right before or right after the database commits.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import pg from 'pg'
import { expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { AgenaProcess } from '../helpers/agena-process.ts'
import { POSTGRES_MISSING, PostgresServer } from '../helpers/postgres-server.ts'
import { RunningStandalone } from '../helpers/running-standalone.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'
import { OP_TOPIC, readQueue } from '../helpers/transactions.ts'
import { ADDRESS, linkPackages } from './snippet-programs.ts'
import { snippetsIn } from './snippets.ts'

const KILLER = `
import process from 'node:process'
import pg from 'pg'
const { query } = pg.Client.prototype
const kill = () => process.kill(process.pid, 'SIGKILL')
pg.Client.prototype.query = function (text, ...rest) {
  if (text !== 'COMMIT') return query.call(this, text, ...rest)
  if (process.env.KILL === 'before') kill()
  return query.call(this, text, ...rest).then(kill)
}`
const WAIT = { timeout: 20_000, interval: 50 }

test.skipIf(POSTGRES_MISSING !== '')(
  `a producer killed around its database commit: each stored order comes once${POSTGRES_MISSING}`,
  async () => {
    await using running = await RunningStandalone.start({
      transactionTimeoutMs: 100,
      transactionCheckIntervalMs: 100,
    })
    await using database = await PostgresServer.start()
    using folder = temporaryFolder('orders')
    linkPackages(folder.path)
    const program = join(folder.path, 'orders.mts')
    writeFileSync(program, orderProgram().replaceAll(ADDRESS, running.server.nameServerAddress))
    const killer = join(folder.path, 'killer.mjs')
    writeFileSync(killer, KILLER)
    const run = (order: readonly string[], kill?: 'before' | 'after'): AgenaProcess => {
      const preload = kill === undefined ? '' : `--import=${killer}`
      const env = { ...database.env, KILL: kill ?? '', NODE_OPTIONS: preload }
      return new AgenaProcess(order, { module: program, cwd: folder.path, env })
    }

    for (const [number, kill] of [
      ['1', 'before'],
      ['2', 'after'],
    ] as const) {
      await using killed = run([number, `killed ${kill}`], kill)
      expect((await killed.ended).exitCode).toBeNull()
      expect(killed.child.signalCode).toBe('SIGKILL')
    }
    expect(await ordersOf(running)).toEqual([])
    await using refused = run(['2', 'a number that is taken'])
    expect(await refused.ended).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('duplicate key'),
    })

    await using restarted = run(['3', 'after the restart'])
    await restarted.printed(/order 3: commit/)
    const decidedCount = async (): Promise<number> => {
      const messages = await readQueue(running, OP_TOPIC)
      return messages.flatMap(({ body }) => body.toString().match(/\d+/g) ?? []).length
    }
    await expect.poll(decidedCount, WAIT).toBe(4)
    expect((await ordersOf(running)).toSorted()).toEqual(['after the restart', 'killed after'])
    expect(await restarted.stop('SIGINT')).toMatchObject({ exitCode: 0, stderr: '' })

    const client = new pg.Client(database.place)
    await client.connect()
    const { rows } = await client.query('SELECT item FROM orders ORDER BY number')
    expect(rows).toEqual([{ item: 'killed after' }, { item: 'after the restart' }])
    await client.end()
  },
)

function orderProgram(): string {
  const page = readFileSync(join(packageRoot, 'docs/producer.md'), 'utf8')
  return snippetsIn(page, 'ts').find(({ code }) => code.includes('placeOrder'))!.code
}

async function ordersOf(running: RunningStandalone): Promise<string[]> {
  const queues = [0, 1, 2, 3].map((queueId) => readQueue(running, 'Orders', queueId))
  return (await Promise.all(queues)).flat().map(({ body }) => body.toString())
}
