/** The ways to lose a master, or what elects it. */
import type { EtcdControl } from '../../helpers/replicas/etcd-control.ts'
import type { BrokerProcess } from '../../helpers/replicas/process-kind.ts'
import type { Ports, TrialNetwork } from './trial-network.ts'

/** The namespace of the client, the name server and etcd. */
export const OUTSIDE = 'outside'
export const BROKERS = ['one', 'two', 'three']
const SLOW_KILOBITS = 400

export interface Scene {
  readonly network: TrialNetwork
  readonly control: EtcdControl
  /** The name of the master, which is also that of its namespace. */
  readonly master: string
  readonly process: BrokerProcess
  readonly restart: () => Promise<void>
}

export interface Fault {
  readonly name: string
  /** Whether another broker has to lead afterwards; undefined when both are right. */
  readonly isElection: boolean | undefined
  /** @returns what ends it */
  begin(scene: Scene): Promise<End> | End
}

type End = () => Promise<void> | void
type Link = readonly [from: string, to: string, ports?: Ports]

function cut({ network }: Scene, links: readonly Link[]): End {
  for (const link of links) network.cut(...link)
  return () => {
    for (const link of links) network.mend(...link)
  }
}

function linksFrom({ master }: Scene): Link[] {
  return [OUTSIDE, ...BROKERS].filter((name) => name !== master).map((other) => [master, other])
}

function endedBy(how: 'stop' | 'kill'): Fault['begin'] {
  return async ({ process, restart }) => {
    await process[how]()
    return restart
  }
}

export const FAULTS: readonly Fault[] = [
  { name: 'clean shutdown', isElection: true, begin: endedBy('stop') },
  { name: 'killed', isElection: true, begin: endedBy('kill') },
  {
    name: 'frozen',
    isElection: true,
    begin: ({ process }) => {
      process.signal('SIGSTOP')
      return () => process.signal('SIGCONT')
    },
  },
  {
    name: 'network partition',
    isElection: true,
    begin: (scene) => {
      const output = linksFrom(scene)
      return cut(scene, [...output, ...output.map(([from, to]): Link => [to, from])])
    },
  },
  { name: 'one-way partition', isElection: true, begin: (scene) => cut(scene, linksFrom(scene)) },
  {
    name: 'partition from the controller only',
    isElection: false,
    begin: (scene) => {
      const { master, control } = scene
      return cut(scene, [
        [master, OUTSIDE, { destination: control.port }],
        [OUTSIDE, master, { source: control.port }],
      ])
    },
  },
  {
    name: 'without etcd',
    isElection: false,
    begin: async ({ control: { etcd } }) => {
      await etcd.kill()
      return () => etcd.start()
    },
  },
  {
    name: 'without name server and controller',
    isElection: false,
    begin: async ({ control }) => {
      await control.killNameServer()
      return () => control.startNameServer()
    },
  },
  {
    name: 'slow link',
    isElection: undefined,
    begin: ({ network, master }) => {
      network.slow(master, SLOW_KILOBITS)
      return () => network.restoreSpeed(master)
    },
  },
]
