/**
 * Turns the names of a client in a namespace into the broker's names, `namespace%name`, as remoting
 * clients spell them. All later steps, such as permissions, see only those and never split them.
 *
 * The namespace is that of the resource, or else that of the header: the Node.js client sets it in
 * only some of its resources.
 */
import { unwrapNamespace, wrapNamespace } from '../../client/message/namespace.ts'
import type { Delivery, Namespaces } from '../operations.ts'
import type { Resource, Settings } from './messages.ts'
import { Code, StatusError } from './status.ts'

/** With a `%`, two namespaces could share a name. */
const NAMESPACE = /^[\w|-]{1,100}$/

/** Any request, or a part of one. */
interface Named {
  topic?: Resource | null
  group?: Resource | null
  readonly messageQueue?: Named | null
  readonly messages?: readonly Named[]
}

/** Gives each resource in a namespace its `fullName`. @throws {StatusError} */
export function resolveNames(broker: Namespaces, header: string, request: Named): void {
  const { topic, group, messageQueue, messages } = request
  if (topic) request.topic = resolved(broker, header, topic)
  if (group) request.group = resolved(broker, header, group)
  if (messageQueue) resolveUse(broker, header, messageQueue)
  if (messages) for (const message of messages) resolveUse(broker, header, message)
}

/** Like {@link resolveNames}, for the settings of a client. */
export function resolveSettings(broker: Namespaces, header: string, settings: Settings): void {
  const { publishing, subscription } = settings
  if (publishing) publishing.topics = publishing.topics.map((one) => resolved(broker, header, one))
  if (!subscription) return
  for (const named of [subscription, ...subscription.subscriptions]) {
    resolveNames(broker, header, named)
  }
}

/** The topic that a send or a receive uses on this broker. @throws {StatusError} */
export function usedTopic(broker: Namespaces, header: string, given: Resource): Resource {
  const topic = resolved(broker, header, given)
  if (topic.fullName !== undefined) broker.checkNotHidden(topic.name, topic.fullName)
  return topic
}

/** The deliveries of a topic, under the name that the request has for it. */
export function namedAs(
  topic: Resource | null | undefined,
  deliveries: readonly Delivery[],
): readonly Delivery[] {
  if (topic?.fullName === undefined) return deliveries
  const { name, resourceNamespace: namespace } = topic
  return deliveries.map((one) => ({ ...one, topic: name, namespace }))
}

/** The same delivery, as the client with these settings names its topic. */
export function seenBy<Given extends Delivery>(
  broker: Namespaces,
  header: string,
  settings: Settings | undefined,
  delivery: Given,
): Given {
  const resource = settings?.subscription?.group ?? settings?.publishing?.topics[0]
  const namespace = resource?.resourceNamespace || header
  if (namespace === '' || !broker.separates(namespace)) return delivery
  return { ...delivery, namespace, topic: unwrapNamespace(namespace, delivery.topic) }
}

function resolveUse(broker: Namespaces, header: string, use: Named): void {
  if (use.topic) use.topic = usedTopic(broker, header, use.topic)
}

/** Makes a copy, because scanners share their resources. */
export function resolved(broker: Namespaces, header: string, resource: Resource): Resource {
  const namespace = resource.resourceNamespace || header
  if (namespace === '' || !broker.separates(namespace)) return resource
  if (!NAMESPACE.test(namespace)) {
    const rule = 'a namespace has at most 100 characters: letters, digits, |, _ and -'
    throw new StatusError(Code.BAD_REQUEST, rule)
  }
  const { name } = resource
  return { resourceNamespace: namespace, name, fullName: wrapNamespace(namespace, name) }
}
