/**
 * A simple consumer of the gRPC protocol. It receives messages just before each fault, and
 * acknowledges them after it, at the broker that the route names then.
 */
import { formatAddress, parseAddress } from '../../../../net/remoting/address.ts'
import { type Decoded, GrpcClient, receiveRequest } from '../../../net/grpc/grpc-client.ts'
import { type Capability, operation } from '../capability.ts'
import { attempt, Rejection } from '../model/findings.ts'
import { idOf, type TopicModel } from '../model/topic-model.ts'
import { APPLICATION } from '../servers/settings.ts'
import type { World } from '../world.ts'
import { popLagOf } from './pop-consumers.ts'

const TOPIC = 'ShopParcels'
const GROUP = 'shop-couriers'
/** The lowest valid value. */
export const INVISIBLE_SECONDS = 10
const CALL_TIMEOUT_MS = 20_000

interface Held {
  readonly id: string
  readonly receiptHandle: string
  /** The term in which it was received. */
  readonly epoch: number
}

export function grpcConsumer(world: World): Capability {
  return new GrpcConsumer(world)
}

class GrpcConsumer implements Capability {
  readonly #world: World
  #held: Held[] = []
  /** When each message last had an acknowledgement that may have taken effect. */
  readonly #ackedMs = new Map<string, number>()
  #topic!: TopicModel

  readonly operations = {
    holdMessages: operation({
      weight: 1,
      choices: {},
      run: () =>
        this.#world.findings.insist('grpc-consumer-stalled', async () => {
          return (await this.#sendAndReceive()) > 0 || 'it receives nothing'
        }),
    }),
    /** It takes effect if the master accepts a receipt handle of an earlier one. */
    acknowledgeHeld: operation({
      weight: 3,
      choices: {},
      // The next master only knows the deliveries that were replicated before the fault.
      preparation: 'holdMessages; pause ms=1200; stop',
      run: async () => {
        const held = await this.#heldFromEarlierTerms()
        const acknowledge = () => this.#acknowledge(held)
        return (await this.#world.findings.insist('grpc-route', acknowledge)).length > 0
      },
    }),
  }

  constructor(world: World) {
    this.#world = world
  }

  async start(): Promise<void> {
    this.#topic = await this.#world.topic(TOPIC, 2)
    await this.#world.consumerGroup(GROUP)
  }

  /** Tries only once, so that a fault can also meet a group that has not recovered yet. */
  async beforeFault(): Promise<void> {
    await attempt(async () => {
      await this.#acknowledge(await this.#heldFromEarlierTerms())
      await this.#sendAndReceive()
    })
  }

  async quiesce(): Promise<void> {
    const { findings, ledger } = this.#world
    const isDrained = await findings.eventually('grpc-consumer-stalled', async () => {
      await this.#receive(0)
      await this.#acknowledge([...this.#held])
      return (await popLagOf(this.#world, TOPIC, GROUP)) ?? true
    })
    const lost = [...this.#topic.messages.values()].find((message) => {
      return ledger.isRequired(message) && !this.#ackedMs.has(message.id)
    })
    if (isDrained === true && lost !== undefined) {
      findings.add('grpc-consumer-skips', `${lost.id} is committed, but was never acknowledged`)
    }
  }

  async #sendAndReceive(): Promise<number> {
    const sends = [...this.#topic.queues.keys()].map((queueId) => {
      return this.#world.tryToSend(this.#topic, { kind: 'plain', queueId })
    })
    const isSent = (await Promise.all(sends)).some((sent) => typeof sent !== 'string')
    return this.#receive(isSent ? 1 : 0)
  }

  /** @returns the number of messages */
  async #receive(waitSeconds: number): Promise<number> {
    const request = receiveRequest(GROUP, TOPIC, {
      invisibleDuration: { seconds: INVISIBLE_SECONDS },
      longPollingTimeout: { seconds: waitSeconds },
    })
    const responses = await call(await this.#masterInRoute(), 'ReceiveMessage', request)
    const { epoch } = await this.#world.group.term()
    const messages = responses.flatMap(({ message }) => message ?? [])
    for (const { body, systemProperties } of messages) {
      const id = idOf(Buffer.from(body).toString())
      this.#check(id)
      this.#held.push({ id, receiptHandle: systemProperties.receiptHandle, epoch })
    }
    return messages.length
  }

  async #heldFromEarlierTerms(): Promise<Held[]> {
    const { epoch } = await this.#world.group.term()
    return this.#held.filter((held) => held.epoch < epoch)
  }

  /** @returns the messages whose receipt handles the master has accepted */
  async #acknowledge(held: readonly Held[]): Promise<Held[]> {
    if (held.length === 0) return []
    const address = await this.#masterInRoute()
    const entries = held.map(({ receiptHandle }) => ({ receiptHandle }))
    const request = { group: { name: GROUP }, topic: { name: TOPIC }, entries }
    const sentMs = Date.now()
    const result = await attempt(() => call(address, 'AckMessage', request))
    const codes = held.map((_, at): string => {
      return result instanceof Error
        ? 'no response'
        : (result[0].entries[at] ?? result[0]).status.code
    })
    this.#world.findings.trace(`gRPC acknowledgements: ${[...new Set(codes)].join(', ')}`)
    for (const [at, { id }] of held.entries()) {
      // The master does not know this delivery, so the message has to come again.
      if (codes[at] !== 'INVALID_RECEIPT_HANDLE') this.#ackedMs.set(id, sentMs)
    }
    if (result instanceof Error) throw result
    this.#held = this.#held.filter((one) => !held.includes(one))
    return held.filter((_, at) => codes[at] === 'OK')
  }

  #check(id: string): void {
    const { findings, ledger } = this.#world
    if (!this.#topic.messages.has(id)) findings.add('grpc-consumer-invents', `it got ${id}`)
    const ackedMs = this.#ackedMs.get(id)
    if (ackedMs === undefined) return
    ledger.duplicateCount += 1
    if (!ledger.timeline.isAgreedBetween(ackedMs, Date.now())) return
    findings.add('grpc-consumer-duplicate', `${id} came again after all members had its ack`)
  }

  /** Asks the first running member, which may be a slave. @throws {Rejection} for a stale route */
  async #masterInRoute(): Promise<string> {
    const { group } = this.#world
    const { master } = await group.term()
    const asked = group.members.find(({ isRunning }) => isRunning) ?? master
    const addresses = group.members.map(({ grpcAddress }) => parseAddress(grpcAddress))
    const request = { topic: { name: TOPIC }, endpoints: { scheme: 'IPv4', addresses } }
    const [{ status, messageQueues }] = await call(asked.grpcAddress, 'QueryRoute', request)
    const places: Decoded[] = messageQueues[0]?.broker.endpoints.addresses ?? []
    const listed = places.map(({ host, port }) => formatAddress(host, port))
    if (listed.includes(master.grpcAddress)) return master.grpcAddress
    const named = listed.join() || status.code
    throw new Rejection(`the route of ${asked.name} names ${named}, but ${master.name} leads`)
  }
}

/** @throws {Rejection} if the call ends without its responses */
export async function call(address: string, method: string, request: object): Promise<Decoded[]> {
  using client = new GrpcClient(address, { clientId: 'courier', credentials: APPLICATION })
  client.session.setTimeout(CALL_TIMEOUT_MS, () => client.session.destroy())
  const started = client.start(method, request)
  const { status, details } = await started.ended
  if (status !== 0) throw new Rejection(`${method} at ${address} ends with ${status}: ${details}`)
  return started.responses
}
