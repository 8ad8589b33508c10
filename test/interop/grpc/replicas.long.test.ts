/** Apache's gRPC clients with a replica group under a controller. */
import { describe } from 'vitest'
import { ETCD_MISSING } from '../../helpers/etcd-server.ts'
import { describeWithJava } from '../lane.ts'
import { GrpcSuite } from './grpc-suite.ts'
import { advertised, throughSlave } from './scenarios/replicas.ts'
import { replicatedAgena } from './servers.ts'

describe.skipIf(ETCD_MISSING !== '')(`replicas${ETCD_MISSING}`, () => {
  describeWithJava('gRPC clients', () => {
    const suite = new GrpcSuite()

    describe.concurrent('at the same time', () => suite.test([throughSlave], [replicatedAgena]))

    describe('one at a time', () => suite.test([advertised], [replicatedAgena]))
  })
})
