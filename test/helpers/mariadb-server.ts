import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram, ServerProgram, userWithout } from './server-program.ts'
import { type TemporaryFolder, temporaryFolder } from './temporary-folder.ts'

const PROGRAM = findProgram('mariadbd')
/** Reason to skip tests with MariaDB, or an empty text. */
export const MARIADB_MISSING = PROGRAM === undefined ? ' (skipped: no mariadbd here)' : ''
const DATABASE = 'shop'

/** MariaDB on a socket file, with an empty database and without accounts. */
export class MariadbServer implements AsyncDisposable {
  readonly #folder: TemporaryFolder = temporaryFolder('mariadb')
  /** Options of `mysql2` for the database. */
  readonly place: { readonly socketPath: string; readonly database: string } = {
    socketPath: join(this.#folder.path, 'socket'),
    database: DATABASE,
  }
  #program: ServerProgram | undefined

  static async start(): Promise<MariadbServer> {
    const server = new MariadbServer()
    const database = join(server.#folder.path, DATABASE)
    mkdirSync(database)
    userWithout(database)
    await server.start()
    return server
  }

  /** Environment with the address, as the manual's programs expect it. */
  get env(): Readonly<Record<string, string>> {
    return { MYSQL_URL: `mysql://localhost/${DATABASE}?socketPath=${this.place.socketPath}` }
  }

  async start(): Promise<void> {
    const { path } = this.#folder
    const place = [`--datadir=${path}`, `--tmpdir=${path}`, `--socket=${this.place.socketPath}`]
    const small = ['--innodb-log-file-size=4M', '--innodb-buffer-pool-size=16M']
    const open = ['--skip-networking', '--skip-grant-tables']
    const words = ['--no-defaults', ...place, ...small, ...open]
    this.#program = await ServerProgram.start(PROGRAM!, words, {
      cwd: path,
      ready: /ready for connections/,
      signal: 'SIGKILL',
    })
  }

  async kill(): Promise<void> {
    await this.#program?.[Symbol.asyncDispose]()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    this.#folder[Symbol.dispose]()
  }
}
