import { join } from 'node:path'
import { packageRoot } from '../../../scripts/package-root.ts'
import { PeerProcess } from '../../../scripts/peer-process.ts'
import { RequestChannel } from '../request-channel.ts'
import type { ClientProgram } from './client-program.ts'

const PROGRAM = join(packageRoot, 'dist/test/interop/agena-client-peer.js')

/** Process with Agena's client. */
export class AgenaProgram implements ClientProgram {
  readonly #process: PeerProcess
  readonly #channel: RequestChannel

  constructor(scratch: string) {
    this.#process = new PeerProcess({
      command: process.execPath,
      arguments: ['--enable-source-maps', PROGRAM],
      scratch,
      logName: 'agena-client.log',
    })
    this.#channel = new RequestChannel(this.#process)
  }

  ask(tool: string, request: object): Promise<unknown> {
    return this.#channel.ask(tool, request)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill()
  }
}
