/** The check of `capabilities/small-disks.ts`. Each step has a group of its own, with a new log. */
import { expect, test } from 'vitest'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { SmallDisk } from '../../helpers/small-disk.ts'
import { SMALL_DISK_SETTINGS, smallDisks } from './capabilities/small-disks.ts'
import { runCluster, type Setup } from './cluster-run.ts'
import { describeFindings } from './failure-report.ts'
import { parseSchedule } from './schedule.ts'
import { ElectedGroup } from './servers/elected-group.ts'

const GIVEN = process.env['AGENA_SCHEDULE']
const SCHEDULES = [
  'fillUp load=retries small=slaves megabytes=8',
  'fillUp load=backlog small=oneSlave megabytes=8',
  'fillUp load=deadLetters small=all megabytes=8',
  'fillUp load=timers small=slaves megabytes=3',
  'fillUp load=retries small=all megabytes=3',
  'fillUp load=timers small=all megabytes=3',
  'fillUp load=timers small=slaves megabytes=8 away=slaves',
  'fillUp load=timers small=all megabytes=3 away=master',
]

const SETUP: Setup<ElectedGroup> = {
  create: (folder, findings) =>
    ElectedGroup.create(folder, findings, { ownSettings: SMALL_DISK_SETTINGS }),
  capabilities: [smallDisks],
}

function canMount(): boolean {
  using disk = SmallDisk.mount(1)
  return disk !== undefined
}

const options = { skip: ETCD_MISSING !== '' || !canMount(), timeout: 600_000 }
for (const schedule of GIVEN === undefined ? SCHEDULES : [GIVEN]) {
  test(`full disks drain: ${schedule}${ETCD_MISSING}`, options, async () => {
    const result = await runCluster(SETUP, (all) => parseSchedule(schedule, all), undefined)
    if (result.findings.length > 0) expect.fail(describeFindings(result))
    expect(result.effective).toEqual(result.steps)
  })
}
