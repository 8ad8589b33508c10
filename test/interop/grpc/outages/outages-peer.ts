/**
 * Runs inside the test's network. All cells run at the same time: each is an application, and each
 * kind of outage a cluster. Prints the cells that differ from the manual.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SerialTasks } from '../../../../engine/base/serial-tasks.ts'
import { TrialNetwork } from '../../../crash/trials/trial-network.ts'
import { Issuer } from '../../../helpers/certificates.ts'
import { EtcdControl } from '../../../helpers/replicas/etcd-control.ts'
import { type Language, startClientProcess } from '../client-programs.ts'
import { Driver } from '../driver.ts'
import { Application, type Library, libraryIn } from './application.ts'
import { Cluster, dnsName, HOSTS, OWN_HOST, type Site } from './cluster.ts'
import { type Identity, imitationOf } from './imitation.ts'
import { type Cell, cellsOfManual, OUTAGES, type Outage } from './table.ts'

export interface OutagesRequest extends Pick<Site, 'build' | 'folder'> {
  /** Apache's own client for one column, besides the imitations for all. */
  readonly real: { readonly language: Language; readonly column: string }
}

/** By the titles of the manual's columns. */
const CLIENTS: Readonly<Record<string, Identity & { readonly tls: boolean }>> = {
  Java: { language: 'JAVA', version: '5.2.2', tls: true },
  Python: { language: 'PYTHON', version: '5.1.2', tls: false },
  'Node.js': { language: 'HTTP', version: '1.0.8', tls: false },
  'Python over TLS': { language: 'PYTHON', version: '5.1.2', tls: true },
  'Go 5.1.4': { language: 'GO', version: '5.1.4', tls: true },
  'older Go': { language: 'GO', version: '5.0.1-rc1', tls: true },
}
/** It exceeds the invisible time, for which a failover may leave a queue locked. */
const LIVENESS_MS = 1000 * Number(process.env['AGENA_LIVENESS_SECONDS'] ?? 180)
/** After all others have continued, this shows that the remaining applications do not. */
const QUIET_MS = 3000

interface Trial {
  readonly cell: Cell
  readonly kind: 'imitated' | 'real'
  readonly application: Application
}

const { build, folder, real } = JSON.parse(process.argv[2]!) as OutagesRequest
const network = new TrialNetwork(HOSTS, process.ppid)
const issuer = await Issuer.make()
const names = HOSTS.map((host) => `DNS:${dnsName(host)},IP:${network.hostOf(host)}`)
const certificate = await issuer.issue('servers', { alternative: `IP:127.0.0.1,${names.join()}` })
const { nameServer } = await EtcdControl.start(network.hostOf(OWN_HOST))
const site = { build, certificate, folder, nameServer, network }
const driver = new Driver(
  await startClientProcess(real.language, join(folder, 'client'), issuer.caPath),
)

async function start(outage: Outage) {
  const cluster = new Cluster(site, outage)
  const cells = cellsOfManual().filter((cell) => cell.outage === outage)
  const trialsOf = (kind: Trial['kind'], some: readonly Cell[]) =>
    some.map((cell, at): Trial => {
      return { cell, kind, application: new Application(`${kind}-${at}`, cluster.topics) }
    })
  const ofReal = cells.filter(({ client }) => client === real.column)
  const trials = [...trialsOf('imitated', cells), ...trialsOf('real', ofReal)]
  await cluster.start(trials.map(({ application }) => application.name))
  // The start of a client has a timeout, which many at once would exceed.
  const turns = new SerialTasks()
  const starts = trials.map(({ cell, kind, application }) => {
    const { tls, ...identity } = CLIENTS[cell.client]!
    const library = kind === 'real' ? libraryIn(driver) : imitationOf(identity)
    const inTurn: Library = (...given) => turns.run(() => library(...given))
    return application.start(inTurn, { endpoints: cluster.endpointOf(cell, tls), tls })
  })
  await Promise.race([Promise.all(starts), sleep(LIVENESS_MS)])
  return { cluster, trials }
}

async function runOutage({ cluster, trials }: Awaited<ReturnType<typeof start>>) {
  const started = trials.filter(({ application }) => application.hasStarted)
  await cluster.killFirst()
  const runs = started.map(({ application }) => application.goOn())
  const promised = runs.filter((_, at) => started[at]!.cell.continues)
  await Promise.race([Promise.all(promised), sleep(LIVENESS_MS)])
  await sleep(QUIET_MS)
  const bodies = await cluster.survivingBodies()
  for (const trial of trials) {
    const { cell, application } = trial
    if (!started.includes(trial)) report(trial, 'fails while all brokers run')
    else if (application.hasMovedTo(bodies)) report(trial, 'moves a message group')
    else if (application.hasContinued !== cell.continues) {
      report(trial, cell.continues ? 'stops' : 'continues')
    }
  }
}

function report({ cell, kind, application }: Trial, outcome: string): void {
  const place = `${cell.endpoint} of the ${cell.isAtVictim ? 'killed' : 'other'} broker`
  const [error] = application.lastError.split('\n')
  console.log(`${cell.outage}, ${place}: ${kind} ${cell.client} ${outcome} (${error})`)
}

const clusters = await Promise.all(OUTAGES.map(start))
await Promise.all(clusters.map(runOutage))
process.stdout.write('done\n', () => process.exit())
