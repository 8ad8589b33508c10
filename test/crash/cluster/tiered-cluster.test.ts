/** The whole-cluster test with a tier. The README in this folder has the rules. */
import { describe } from 'vitest'
import { isLong } from '../../helpers/crash-lane.ts'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { COVERING, testCluster } from './elected-run.ts'

/** Each step with the tier waits for its effect, so a run that passes has had them all. */
const TIER_SCHEDULE = `
  send count=20; consume count=3; send topic=ShopMails count=5; sendTimed delayMs=3600000
  stop target=slave; evict; deleteTopic topic=ShopMails; evict topic=ShopMails; agree
  sendDelayed level=2; bucketOutage mode=lose-response killsMaster=true; consume count=3
  sendInTransaction outcome=commit staysOpen=true; evict; sendTimed delayMs=3000; restoreFromTier
  consume isNew=true; resetOffsets to=start; evict`

describe.skipIf(ETCD_MISSING !== '')(`an elected group acts as one broker${ETCD_MISSING}`, () => {
  const steps = { text: TIER_SCHEDULE, ...(isLong && COVERING.schedules) }
  const variables = isLong ? COVERING.variables : `AGENA_SCHEDULE='${TIER_SCHEDULE}'`
  testCluster('in evictions, an outage and a restore', variables, steps, true)
})
