/** Apache's gRPC client and proxy in front of Agena. The long tests run more through the proxy. */
import { describe } from 'vitest'
import { describeWithJava } from '../lane.ts'
import { GrpcSuite } from './grpc-suite.ts'
import { popScenarios } from './scenarios/index.ts'
import { batchedAgena } from './servers.ts'

describeWithJava('gRPC clients', () => {
  const suite = new GrpcSuite()

  describe.concurrent('through the proxy', () => {
    suite.test(popScenarios, [batchedAgena], ['Java'])
  })
})
