import { mappedPort, threeTopics, unauthorized } from './connecting.ts'
import {
  acknowledgments,
  broadcast,
  deadLetter,
  fifo,
  fifoTakeover,
  invisibleTime,
  lostResponse,
  oldHandle,
  redelivery,
  retriesBetweenProtocols,
  slowListener,
} from './consuming.ts'
import { litePush, liteSimple } from './lite-topics.ts'
import {
  betweenProtocols,
  contents,
  filters,
  largestBody,
  priorities,
  scheduled,
  wrongType,
} from './messages.ts'
import { rateLimits } from './rate-limits.ts'
import type { Scenario } from './scenario.ts'
import { transactions } from './transactions.ts'

/** The longest come first: a push consumer closes only when its last receive has ended. */
export const quickScenarios: readonly Scenario[] = [
  deadLetter,
  fifo,
  litePush,
  liteSimple,
  broadcast,
  mappedPort,
  threeTopics,
  scheduled,
  transactions,
  rateLimits,
  redelivery,
  oldHandle,
  betweenProtocols,
  contents,
  filters,
  priorities,
  largestBody,
  acknowledgments,
  retriesBetweenProtocols,
  wrongType,
  unauthorized,
]

export const longScenarios: readonly Scenario[] = [
  fifoTakeover,
  slowListener,
  invisibleTime,
  lostResponse,
]

/** The short form for Apache's proxy. */
export const popScenarios: readonly Scenario[] = [
  deadLetter,
  fifo,
  litePush,
  acknowledgments,
  redelivery,
]

/** The short form for nginx and HAProxy. */
export const balancedScenarios: readonly Scenario[] = [fifo, transactions, largestBody, redelivery]

/** Those that hold when any call may reach any shard. */
export const shardScenarios = quickScenarios.filter((scenario) => {
  return ![mappedPort, rateLimits, priorities].includes(scenario)
})
