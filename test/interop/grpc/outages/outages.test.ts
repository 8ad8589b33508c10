/**
 * Goal: the manual's table "While a broker is down" holds, and no message group moves.
 * Method: brokers on hosts of their own, an imitation of each client, and one real client; with
 * `--long`, each of them. `AGENA_BUILD` names another built checkout for the brokers, such as a
 * release: a cell that is then reported to continue has become worse since.
 */
import { chmodSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { packageRoot } from '../../../../scripts/package-root.ts'
import { NAMESPACES_MISSING, TrialNetwork } from '../../../crash/trials/trial-network.ts'
import { runAgena } from '../../../helpers/agena-process.ts'
import { rotating } from '../../../helpers/rotation.ts'
import { findProgram } from '../../../helpers/server-program.ts'
import { withHosts } from '../../../helpers/with-hosts.ts'
import { describeWithJava, makeScratch } from '../../lane.ts'
import { fetchClients, installPythonClient, obstacleOf } from '../client-programs.ts'
import { dnsName, HOSTS, OWN_HOST } from './cluster.ts'
import type { OutagesRequest } from './outages-peer.ts'

const REAL_CLIENTS = [
  { language: 'Python', column: 'Python' },
  { language: 'Java', column: 'Java' },
  { language: 'Node', column: 'Node.js' },
  { language: 'Python', column: 'Python over TLS' },
] as const

const build = process.env['AGENA_BUILD'] ?? packageRoot
const canRun =
  !NAMESPACES_MISSING && !obstacleOf('Python') && ['etcd', 'haproxy'].every(findProgram)

describeWithJava('while a broker is down', () => {
  test.runIf(canRun).for(rotating(REAL_CLIENTS))(
    'clients continue as the manual says, with $language for $column',
    { timeout: 600_000 },
    async (real) => {
      // No registry can be reached from the network.
      await (real.language === 'Python' ? installPythonClient() : fetchClients())
      const scratch = await makeScratch('outages')
      const network = new TrialNetwork(HOSTS)
      onTestFinished(async () => {
        network[Symbol.dispose]()
        await scratch[Symbol.asyncDispose]()
      })
      const folder = scratch.path
      // etcd and HAProxy run as another user.
      chmodSync(folder, 0o755)
      const lines = HOSTS.map((host) => `${network.hostOf(host)} ${dnsName(host)}\n`)
      writeFileSync(join(folder, 'hosts'), `127.0.0.1 localhost ${hostname()}\n${lines.join('')}`)
      const request: OutagesRequest = { build, folder, real }
      const { stdout, stderr } = await runAgena([JSON.stringify(request)], {
        module: join(import.meta.dirname, 'outages-peer.js'),
        under: [...network.under(OWN_HOST), ...withHosts(join(folder, 'hosts'))],
        cwd: folder,
        env: { TMPDIR: folder },
      })
      expect({ stdout, stderr }).toEqual({ stdout: 'done\n', stderr: '' })
    },
  )
})
