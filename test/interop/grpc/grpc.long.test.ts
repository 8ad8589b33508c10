/** All scenarios through Apache's proxy, their control, and those that wait for invisible times. */
import { describe } from 'vitest'
import { describeWithJava } from '../lane.ts'
import { GrpcSuite } from './grpc-suite.ts'
import { quickStart } from './scenarios/connecting.ts'
import { longScenarios, quickScenarios, shardScenarios } from './scenarios/index.ts'
import { load } from './scenarios/restarts.ts'
import {
  agena,
  balancedAgenas,
  balancedShards,
  control,
  proxiedAgena,
  securedAgena,
} from './servers.ts'

describeWithJava('gRPC clients', () => {
  const suite = new GrpcSuite()

  describe.concurrent('at the same time', () => {
    suite.test(longScenarios, [control, proxiedAgena], ['Java'])
    suite.test(longScenarios, [securedAgena])
    suite.test(quickScenarios, [agena, control, proxiedAgena, ...balancedAgenas])
    suite.test(shardScenarios, balancedShards)
  })

  describe('one at a time', () => {
    suite.test([quickStart], [control, proxiedAgena])
    suite.testRestart('lose no message when Agena is killed under load', agena, load)
  })
})
