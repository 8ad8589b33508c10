/** The scenarios of grpc.test.ts without TLS and access control. */
import { describe } from 'vitest'
import { describeWithJava } from '../lane.ts'
import { GrpcSuite } from './grpc-suite.ts'
import { quickScenarios } from './scenarios/index.ts'
import { agena } from './servers.ts'

describeWithJava('gRPC clients', () => {
  const suite = new GrpcSuite()

  describe.concurrent('at the same time', () => suite.test(quickScenarios, [agena]))
})
