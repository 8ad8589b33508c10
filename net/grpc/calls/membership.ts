/** Telemetry, Heartbeat and NotifyClientTermination. */
import { performance } from '../../../engine/base/real-timers.ts'
import { reject } from '../admission.ts'
import { kindOf, membershipOf } from '../clients/client-settings.ts'
import { languageIn, traitsOf } from '../clients/client-traits.ts'
import { TelemetryStream } from '../clients/telemetry-stream.ts'
import { noteOf } from '../forwarding/link.ts'
import type { Verification } from '../operations.ts'
import { nameOf, type Resource, type Settings } from '../protocol/messages.ts'
import { resolveSettings } from '../protocol/namespaces.ts'
import { Code, OK, StatusError } from '../protocol/status.ts'
import { pacer } from '../transport/pacer.ts'
import type { CallContext, ServiceParts } from './call-context.ts'

/** All other commands respond to requests that this broker never sends. */
interface Command {
  readonly status: { readonly code: number } | null
  readonly settings: Settings | null
  readonly threadStackTrace: { readonly nonce: string; readonly threadStackTrace?: string } | null
  readonly verifyMessageResult: { readonly nonce: string } | null
  /** The Node.js client returns the command instead of a result. */
  readonly verifyMessageCommand: { readonly nonce: string } | null
}

interface Heartbeat {
  readonly group: Resource | null
  readonly clientType: number
}

export function telemetry(parts: ServiceParts, context: CallContext): void {
  const { call, clientId, credentials } = context
  if (parts.clients.isLateStream(context)) {
    call.end([])
    return
  }
  const stream = new TelemetryStream(parts, call, context.address)
  call.onClose(() => {
    stream.unregister()
    parts.clients.detach(context, stream)
  })
  call.readAll(async (command, heapBytes) => {
    const { settings, status, verifyMessageCommand, verifyMessageResult } = command as Command
    const result = verifyMessageResult ?? verifyMessageCommand
    if (result !== null) stream.verifications.end(result.nonce, verificationOf(status?.code))
    const { threadStackTrace: trace } = command as Command
    if (trace !== null) stream.stacks.end(trace.nonce, trace.threadStackTrace || undefined)
    if (settings === null) return
    try {
      resolveSettings(parts.broker.namespaces, call.namespace, settings)
      const { subscription } = settings
      if (subscription !== null && noteOf(call) !== undefined) {
        parts.broker.announce(context.caller, membershipOf(clientId, settings))
        return
      }
      const announce = () => parts.spread.notifyAll(context, subscription!, { settings })
      await stream.register(clientId, credentials, settings, heapBytes, announce)
      if (!call.isOpen) return
      parts.clients.admit(context).attach(stream)
      parts.spread.noteSettings(stream, context, settings)
    } catch (error) {
      const rejection = parts.broker.statusOf(error)
      const why = rejection.message
      // Clients only log this, and their start times out.
      parts.log.warn(why, `the settings of gRPC client ${clientId} are rejected: ${why}`)
      reject(call, rejection)
    }
  })
}

export async function heartbeat(
  parts: ServiceParts,
  context: CallContext,
  { group, clientType }: Heartbeat,
): Promise<object> {
  const { broker, clients, spread } = parts
  const client = clients.find(context)
  const stream = client?.streamOn(context.address)
  if (stream === undefined) {
    // Python's push consumer sends no settings after a restart, but must keep its messages.
    if (client !== undefined) {
      broker.checkMember(context.caller, nameOf(group))
      client.noteCall(context.caller)
    }
    await joinWithoutStream(parts, context, nameOf(group), clientType)
    if (await spread.passHeartbeat(context, { group })) return { status: OK }
    const message = 'the client has sent no settings on a telemetry stream'
    throw new StatusError(Code.UNRECOGNIZED_CLIENT_TYPE, message)
  }
  if (stream.isLarge) {
    await pacer.run(context.call)
    if (!context.call.isOpen) return []
  }
  await stream.heartbeat(context.credentials)
  client?.unconfirmed.noteHeartbeat(performance.now())
  await spread.passHeartbeat(context, { group })
  return { status: OK }
}

/** Keeps a consumer online that has lost its stream, as in a restart, and goes on without it. */
async function joinWithoutStream(
  { broker, clients }: ServiceParts,
  context: CallContext,
  group: string,
  clientType: number,
): Promise<void> {
  const { address, call, clientId, credentials } = context
  if (group === '' || !traitsOf(call.language, call.clientVersion).worksWithoutStream) return
  if (!clients.hasRoomFor(context)) return
  broker.checkMember(context.caller, group)
  const client = clients.admit(context)
  await broker.join(broker.callerOf(client.standInAt(address), credentials), {
    clientId,
    language: languageIn(call.language),
    version: call.clientVersion,
    producedTopics: [],
    group,
    ...kindOf(clientType),
    subscriptions: [],
    subscribedMs: undefined,
  })
}

export async function notifyClientTermination(
  { broker, clients, spread }: ServiceParts,
  context: CallContext,
  { group }: { readonly group: Resource | null },
): Promise<object> {
  broker.checkMember(context.caller, nameOf(group))
  broker.leaveLite(nameOf(group), context.clientId)
  clients.remove(context)
  // A broker that misses it keeps the client's messages hidden for 30 s, and counts them as failed.
  await spread.notifyAll(context, { group }, { group })
  return { status: OK }
}

function verificationOf(code: number | undefined): Verification {
  if (code === Code.OK) return 'consumed'
  const isUnsupported =
    code === Code.NOT_IMPLEMENTED || code === Code.VERIFY_FIFO_MESSAGE_UNSUPPORTED
  return isUnsupported ? 'unsupported' : 'failed'
}
