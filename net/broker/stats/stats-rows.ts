/** Rows of the runtime table with statistics (StoreStatsService.getRuntimeInfo, BrokerStats). */
import { doubleText, durationText } from '../base/java-text.ts'
import type { RuntimeRows } from '../base/runtime-rows.ts'
import type { BrokerStats } from './broker-stats.ts'
import type { BrokerTotal } from './broker-total.ts'
import type { RateRing } from './rate-ring.ts'

/** The periods for which rates are shown, in seconds. */
const RATE_SECONDS = [10, 60, 600] as const

export function statsRows(stats: BrokerStats): RuntimeRows {
  const { bootTimeMs, uptimeMs, putTimes, put } = stats
  const { messageCount, byteCount } = put.sum
  // Java shows 1 for 0, because it divides by this number.
  const divisor = Math.max(1, messageCount)
  return [
    ['bootTimestamp', bootTimeMs],
    ['runtime', durationText(uptimeMs)],
    ['putMessageEntireTimeMax', putTimes.maxMs],
    ['putMessageTimesTotal', divisor],
    ['putMessageFailedTimes', stats.putFailedCount],
    ['putMessageSizeTotal', byteCount],
    ['putMessageDistributeTime', putTimes.distribution()],
    ['putMessageAverageSize', doubleText(byteCount / divisor)],
    ['putLatency99', putTimes.percentileMs(0.99).toFixed(2)],
    ['putLatency999', putTimes.percentileMs(0.999).toFixed(2)],
    // Java's percentiles have a resolution of 1 ms, which most writes are far below.
    ['putLatencyBuckets', putTimes.all.text()],
    // This broker has no buffer for dispatching, and does not time pulls.
    ['dispatchMaxBuffer', 0],
    ['getMessageEntireTimeMax', 0],
    ['putTps', ratesText(stats.putRate)],
    ['getFoundTps', ratesText(stats.getFoundRate)],
    ['getMissTps', ratesText(stats.getMissRate)],
    ['getTotalTps', ratesText(stats.getFoundRate, stats.getMissRate)],
    ['getTransferredTps', ratesText(stats.getTransferredRate)],
    ...dailyRows('msgPut', stats.put),
    ...dailyRows('msgGet', stats.got),
  ]
}

function dailyRows(name: string, total: BrokerTotal): RuntimeRows {
  const { yesterdayMorning, todayMorning, now } = total.daily
  return [
    [`${name}TotalYesterdayMorning`, yesterdayMorning],
    [`${name}TotalTodayMorning`, todayMorning],
    [`${name}TotalTodayNow`, now],
  ]
}

/** The rates over ten seconds, a minute and ten minutes. */
function ratesText(...rates: readonly RateRing[]): string {
  return RATE_SECONDS.map((seconds) =>
    doubleText(rates.reduce((sum, rate) => sum + rate.perSecond(seconds), 0)),
  ).join(' ')
}
