/** Telemetry, Heartbeat and NotifyClientTermination. */
import { describeError } from '../../../engine/base/errors.ts'
import { TelemetryStream } from '../clients/telemetry-stream.ts'
import type { Resource, Settings } from '../protocol/messages.ts'
import { Code, OK, StatusError } from '../protocol/status.ts'
import { GrpcStatus } from '../transport/call.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

/** Only settings are read. All other commands respond to requests that this broker never sends. */
export function telemetry(parts: ServiceParts, context: CallContext): void {
  const { call, clientId, credentials } = context
  const stream = new TelemetryStream(parts, call, context.address)
  call.onClose(() => {
    stream.unregister()
    parts.clients.find(context)?.detach(stream)
  })
  call.readAll(async (command) => {
    const { settings } = command as { readonly settings: Settings | null }
    if (settings === null) return
    try {
      await stream.register(clientId, credentials, settings)
      if (call.isOpen) parts.clients.admit(context).streams.add(stream)
    } catch (error) {
      const why = describeError(error)
      // Clients only log this, and their start times out.
      parts.log.warn(why, `the settings of gRPC client ${clientId} are rejected: ${why}`)
      call.fail(grpcStatusOf(error), why)
    }
  })
}

export async function heartbeat(
  { broker, clients }: ServiceParts,
  context: CallContext,
  { group }: { readonly group: Resource | null },
): Promise<object> {
  const client = clients.find(context)
  const stream = client?.streamOn(context.address)
  if (stream === undefined) {
    // Python's push consumer sends no settings after a restart, but must keep its messages.
    if (client !== undefined) {
      await broker.run('checkMember', context, { group: group?.name })
      client.noteCall(context)
    }
    const message = 'the client has sent no settings on a telemetry stream'
    throw new StatusError(Code.UNRECOGNIZED_CLIENT_TYPE, message)
  }
  await stream.heartbeat(context.credentials)
  return { status: OK }
}

export async function notifyClientTermination(
  { broker, clients }: ServiceParts,
  context: CallContext,
  { group }: { readonly group: Resource | null },
): Promise<object> {
  await broker.run('checkMember', context, { group: group?.name })
  clients.remove(context)
  return { status: OK }
}

function grpcStatusOf(error: unknown): GrpcStatus {
  const code = error instanceof StatusError ? error.status.code : Code.INTERNAL_SERVER_ERROR
  if (code === Code.UNAUTHORIZED) return GrpcStatus.PERMISSION_DENIED
  if (code === Code.UNSUPPORTED) return GrpcStatus.UNIMPLEMENTED
  return code < Code.INTERNAL_SERVER_ERROR ? GrpcStatus.INVALID_ARGUMENT : GrpcStatus.INTERNAL
}
