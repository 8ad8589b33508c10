/** The check of `capabilities/delivery.ts`, against an elected group whose faults lose no data. */
import { expect, test } from 'vitest'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { delivery } from './capabilities/delivery.ts'
import { faults } from './capabilities/faults.ts'
import { scheduled } from './capabilities/scheduled.ts'
import { topics } from './capabilities/topics.ts'
import { transactions } from './capabilities/transactions.ts'
import { electedGroup } from './capabilities.ts'
import { runCluster } from './cluster-run.ts'
import { describeFindings } from './failure-report.ts'
import { parseSchedule } from './schedule.ts'

/** One hold would hide the lack of another, so each kind of message has its own expiry. */
const KEPT = `
  createTopic queues=2; send count=5; receive group=shop-a; expire keeps=true; checkDelivery
  send count=5; receive fails=true; receive queueId=1; expire keeps=true; handOver; checkDelivery
  sendInTransaction staysOpen=true; expire keeps=true; endTransactions; checkDelivery
  sendDelayed level=2; sendTimed delayMs=3000; expire keeps=true; checkDelivery`
const COUNTED = `
  createTopic topic=ShopMails queues=2; send topic=ShopMails count=5
  receive group=shop-b topic=ShopMails; receive group=shop-c topic=ShopMails fails=true; agree
  sendInTransaction; sendDelayed; restartAll signal=SIGTERM; sendTimed delayMs=1000
  expire keeps=false; stop signal=SIGKILL; checkDelivery`
const SCHEDULE = process.env['AGENA_SCHEDULE'] ?? KEPT + COUNTED

const options = { skip: ETCD_MISSING !== '', timeout: 600_000 }
test(`every group gets every message, or its loss is counted${ETCD_MISSING}`, options, async () => {
  const capabilities = [faults, topics, transactions, scheduled, delivery]
  const setup = { ...electedGroup(), capabilities }
  const result = await runCluster(setup, (all) => parseSchedule(SCHEDULE, all), undefined)
  if (result.findings.length > 0) expect.fail(describeFindings(result))
  expect(result.effective).toEqual(result.steps)
})
