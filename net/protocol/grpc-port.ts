/** GET_GRPC_PORT, which RocketMQ does not have: a broker asks another one, for its gRPC routes. */
import { required } from './header-table.ts'

/** The port is 0 when the broker serves no gRPC. */
export const GetGrpcPortResponseHeader = { port: required('int32') } as const
