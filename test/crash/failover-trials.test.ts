/**
 * Loses masters in every way while a client sends: killed, frozen, cut off, cut off in one
 * direction, and with a slow link. Sends have to go on while each fault lasts. Whatever was
 * acknowledged, by whichever master, has to be there afterwards, at its offset and in the order of
 * its key, on every broker.
 */
import process from 'node:process'
import { fileURLToPath } from 'node:url'
import { expect, test, vi } from 'vitest'
import { runAgena } from '../helpers/agena-process.ts'
import { isLong } from '../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../helpers/etcd-server.ts'
import { BROKERS, OUTSIDE } from './trials/trial-faults.ts'
import { NAMESPACES_MISSING, TrialNetwork } from './trials/trial-network.ts'

const MAIN = fileURLToPath(new URL('./trials/trial-main.js', import.meta.url))
const MISSING = NAMESPACES_MISSING || ETCD_MISSING

vi.setConfig({ testTimeout: isLong ? 3_600_000 : 360_000 })

test.skipIf(MISSING !== '')(
  `no way to lose a master loses a message${MISSING}`,
  async (context) => {
    const network = new TrialNetwork([OUTSIDE, ...BROKERS])
    // Also after a timeout. It ends all programs in the network.
    context.onTestFinished(() => network[Symbol.dispose]())
    const options = { module: MAIN, under: network.under(OUTSIDE) }
    const { exitCode, stdout, stderr } = await runAgena([`${process.pid}`], options)
    console.log(stdout)
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: '' })
  },
)
