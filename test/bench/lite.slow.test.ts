/** Runs the quick form of `npm run bench -- lite`, whose loads check their deliveries. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { packageRoot } from '../../scripts/package-root.ts'
import { hasProc } from '../helpers/host-abilities.ts'

const ROWS = [
  ['remoting', 'few names: CPU per message'],
  ['grpc', 'few names, gRPC: CPU per message'],
  ['busy', 'eight busy names: CPU per message'],
  ['million', 'many names: start after a kill'],
  ['failover', 'many names: pause of sends in a failover'],
  ['expiry', 'expiry of 2,000 names: memory'],
  ['disabled', 'no `enableLmq`: CPU per message'],
  ['release', 'beside the release: CPU per message'],
]

test.runIf(hasProc).each(ROWS)(
  'the row %s has its figures',
  async (row, figure) => {
    const program = join(packageRoot, 'dist/bench/lite.js')
    const words = [program, '--quick', '--rows', row, '--release', packageRoot]
    const { stdout } = await promisify(execFile)(process.execPath, words)
    expect(stdout).toContain(figure)
  },
  120_000,
)
