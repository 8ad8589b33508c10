import { mappedPort, threeTopics, unauthorized } from './connecting.ts'
import { deadLetter, fifo, oldHandle, redelivery } from './consuming.ts'
import {
  betweenProtocols,
  contents,
  filters,
  largestBody,
  priorities,
  scheduled,
  wrongType,
} from './messages.ts'
import type { Scenario } from './scenario.ts'
import { transactions } from './transactions.ts'

/** The longest come first: a push consumer closes only when its last receive has ended. */
export const quickScenarios: readonly Scenario[] = [
  deadLetter,
  fifo,
  mappedPort,
  threeTopics,
  scheduled,
  transactions,
  redelivery,
  oldHandle,
  betweenProtocols,
  contents,
  filters,
  priorities,
  largestBody,
  wrongType,
  unauthorized,
]
