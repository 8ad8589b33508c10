/** A shell with a network namespace and a home folder of its own, so default ports are free. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { MIB } from '../../engine/base/units.ts'
import { AgenaProcess, COMMAND_LINE } from '../helpers/agena-process.ts'
import { temporaryFolder } from '../helpers/temporary-folder.ts'

const UNSHARE = ['--map-root-user', '--net', 'sh', '-ec']
/** The addresses of the manual's machines are local, and no other is reachable. */
const NETWORK = 'ip link set lo up; ip address add 10.0.0.1/24 dev lo'

export const hasNamespaces = spawnSync('unshare', [...UNSHARE, NETWORK]).status === 0

type Variables = Record<string, string>

export class OperatorHost implements AsyncDisposable {
  /** Texts that the reader has to replace in commands, with their values. */
  placeholders: Variables = {}
  /** All lines that were run, before the replacements. */
  readonly history: string[] = []
  readonly #home = temporaryFolder('procedure')
  readonly #namespace = spawn('unshare', [...UNSHARE, `${NETWORK}; echo; exec cat`])
  readonly #processes: AgenaProcess[] = []

  static async start(): Promise<OperatorHost> {
    const host = new OperatorHost()
    host.write('bin/agena', `#!/bin/sh\nexec "${process.execPath}" "${COMMAND_LINE}" "$@"`, 0o700)
    await once(host.#namespace.stdout, 'data')
    return host
  }

  path(name: string): string {
    return join(this.#home.path, name)
  }

  write(name: string, text: string, mode = 0o600): void {
    mkdirSync(dirname(this.path(name)), { recursive: true })
    writeFileSync(this.path(name), `${text}\n`, { mode })
  }

  /** Runs lines in one shell, and returns their output. Rejects at the first that fails. */
  async run(lines: string | readonly string[], env: Variables = {}): Promise<string> {
    const all = [lines].flat()
    this.history.push(...all)
    const { exitCode, stderr, stdout } = await this.#spawn(all, env).ended
    if (exitCode !== 0) throw new Error(`${all.join('\n')}\nfailed: ${stdout}${stderr}`)
    return stdout.trimEnd()
  }

  /** Runs lines of which the last starts a server, and waits until that is ready. */
  async serve(
    lines: string | readonly string[],
    env: Variables = {},
    ready = /^agena ready/m,
  ): Promise<AgenaProcess> {
    const all = [lines].flat()
    this.history.push(...all)
    const server = this.#spawn(all.with(-1, `exec env ${all.at(-1)}`), env)
    await server.printed(ready)
    return server
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((one) => one[Symbol.asyncDispose]()))
    this.#namespace.stdin.end()
    await once(this.#namespace, 'exit')
    this.#home[Symbol.dispose]()
  }

  #spawn(lines: readonly string[], variables: Variables): AgenaProcess {
    let script = lines.join('\n')
    for (const [text, value] of Object.entries(this.placeholders)) {
      script = script.replaceAll(text, value)
    }
    const enter = ['nsenter', `--target=${this.#namespace.pid}`, '--user', '--net']
    const under = [...enter, '--preserve-credentials', 'bash', '-eo', 'pipefail', '-c', script]
    const env = {
      HOME: this.#home.path,
      PATH: `${this.path('bin')}:${process.env['PATH']}`,
      AGENA_MAPPED_FILE_SIZE_COMMIT_LOG: String(8 * MIB),
      ...variables,
    }
    const started = new AgenaProcess([], { under, env, cwd: this.#home.path, waitMs: 60_000 })
    this.#processes.push(started)
    return started
  }
}
