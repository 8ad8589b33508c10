/** Apache's gRPC clients for Java, Node and Python. */
import { describe } from 'vitest'
import { describeWithJava } from '../lane.ts'
import { GrpcSuite } from './grpc-suite.ts'
import { closeAfterReconnect } from './scenarios/closing.ts'
import { brokerPort, mappedPort, quickStart } from './scenarios/connecting.ts'
import { status } from './scenarios/consuming.ts'
import { balancedScenarios, quickScenarios } from './scenarios/index.ts'
import { namespaces } from './scenarios/namespaces.ts'
import { openWork } from './scenarios/restarts.ts'
import { agena, balancedAgenas, securedAgena } from './servers.ts'

describeWithJava('gRPC clients', () => {
  const suite = new GrpcSuite()

  describe.concurrent('at the same time', () => {
    suite.test(quickScenarios, [securedAgena])
    suite.test(balancedScenarios, balancedAgenas)
    suite.test([mappedPort, status], [agena])
    suite.test([closeAfterReconnect], [agena], ['Java'])
    suite.test([brokerPort], [agena, securedAgena])
    suite.test([namespaces], [securedAgena])
  })

  describe('one at a time', () => {
    suite.test([quickStart], [agena, securedAgena])
    suite.testRestart('commit and consume after a restart', securedAgena, openWork)
  })
})
