/** The check of `capabilities/delivery.ts`, against an elected group whose faults lose no data. */
import { expect, test } from 'vitest'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { delivery, deliveryWithLiteTopics } from './capabilities/delivery.ts'
import { faults } from './capabilities/faults.ts'
import { scheduled } from './capabilities/scheduled.ts'
import { topics } from './capabilities/topics.ts'
import { transactions } from './capabilities/transactions.ts'
import { runCluster, type Setup } from './cluster-run.ts'
import { describeFindings } from './failure-report.ts'
import { parseSchedule } from './schedule.ts'
import { ElectedGroup } from './servers/elected-group.ts'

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
/** Each line has one reason for a hold: unread, partly read, in flight, subscribed, wildcard. */
const LITE_KEPT = `
  subscribeLite; sendLite; expire keeps=true; stop signal=SIGKILL; checkDelivery; releaseLite
  sendLite count=5; receiveLite; recover; expire keeps=true; handOver; checkDelivery; releaseLite
  sendLite count=1; receiveLite fails=true; expire keeps=true; stop signal=SIGKILL; checkDelivery
  recover; subscribeLite group=shop-chat-b; sendLite name=bo; drainLite; expire keeps=true
  checkDelivery
  subscribeLite group=shop-chat-all; sendLite; drainLite; expire keeps=true; handOver
  checkDelivery`
const LITE_COUNTED = `
  sendLite count=5; sendLite name=cy; receiveLite; receiveLite group=shop-chat-b fails=true; agree
  expire keeps=false; sendLite; checkDelivery
  sendLite name=bo count=5; receiveLite; receiveLite group=shop-chat-b; restartAll signal=SIGTERM
  agree; expire keeps=false; stop signal=SIGKILL; checkDelivery`
/** The second use of a name is shorter than the offsets of the first, and the third is longer. */
const LITE_REUSED = `
  sendLite name=bo; checkDelivery; releaseLite name=bo by=expiration
  sendLite name=bo count=1; stop signal=SIGKILL; checkDelivery
  recover; expire keeps=true; checkDelivery; releaseLite name=bo
  sendLite name=bo count=5; receiveLite; restartAll signal=SIGKILL; checkDelivery`

/** It comes last, since stuck names hold the log. */
const LITE_STUCK = `
  stallLite name=failing; stallLite name=slow; passStalledLite; handOver; passStalledLite`

const GIVEN = process.env['AGENA_SCHEDULE']
const RUNS = [
  { subject: 'message', enableLmq: false, schedule: KEPT + COUNTED },
  {
    subject: 'lite message',
    enableLmq: true,
    schedule: LITE_KEPT + LITE_COUNTED + LITE_REUSED + LITE_STUCK,
  },
].filter(({ enableLmq }) => GIVEN === undefined || enableLmq === GIVEN.includes('Lite'))

const options = { skip: ETCD_MISSING !== '', timeout: 600_000 }
for (const { subject, enableLmq, schedule } of RUNS) {
  const rule = `every group gets every ${subject}, or its loss is counted`
  test(`${rule}${ETCD_MISSING}`, options, async () => {
    const check = enableLmq ? deliveryWithLiteTopics : delivery
    const setup: Setup<ElectedGroup> = {
      create: (folder, findings) => ElectedGroup.create(folder, findings, { enableLmq }),
      capabilities: [faults, topics, transactions, scheduled, check],
    }
    const result = await runCluster(
      setup,
      (all) => parseSchedule(GIVEN ?? schedule, all),
      undefined,
    )
    if (result.findings.length > 0) expect.fail(describeFindings(result))
    expect(result.effective).toEqual(result.steps)
  })
}
