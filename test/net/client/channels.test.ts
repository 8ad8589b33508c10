/**
 * Goal: the tracing channels carry one trace from a producer's caller to the work of a listener.
 * Method: the OpenTelemetry SDK, and our own broker in this process.
 */
import { type ChannelListener, subscribe, unsubscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  defaultTextMapGetter,
  defaultTextMapSetter,
  ROOT_CONTEXT,
  type Span,
  trace,
} from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { W3CTraceContextPropagator } from '@opentelemetry/core'
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace'
import { expect, onTestFinished, test } from 'vitest'
import {
  type ConsumeTrace,
  PushConsumer,
  type SendTrace,
  TransactionProducer,
} from '../../../net/client/index.ts'
import { RunningStandalone } from '../../helpers/running-standalone.ts'
import { until } from '../../helpers/until.ts'

function on<T>(name: string, listener: (event: T) => unknown): void {
  subscribe(`tracing:agena:${name}`, listener as ChannelListener)
  onTestFinished(() => void unsubscribe(`tracing:agena:${name}`, listener as ChannelListener))
}

test('each kind of send has one trace from its caller to the listener', async () => {
  const exporter = new InMemorySpanExporter()
  const spanProcessors = [new SimpleSpanProcessor({ exporter })]
  const tracer = new TracerProvider({ spanProcessors }).getTracer('test')
  const contexts = new AsyncLocalStorageContextManager()
  onTestFinished(() => void contexts.disable())
  const propagator = new W3CTraceContextPropagator()
  const spans = new Map<object, Span>()
  const begin = (name: string, key: object, parent = contexts.active()) => {
    spans.set(key, tracer.startSpan(name, {}, parent))
    return trace.setSpan(parent, spans.get(key)!)
  }
  const end = (key: object) => spans.get(key)!.end()
  on('send:start', (event: SendTrace) => {
    propagator.inject(begin('send', event), event.properties, defaultTextMapSetter)
  })
  on('consume:start', (event: ConsumeTrace) => {
    const carrier = Object.fromEntries(event.messages[0]!.properties)
    const parent = propagator.extract(ROOT_CONTEXT, carrier, defaultTextMapGetter)
    contexts.attach(begin('consume', event, parent))
  })
  on('send:asyncEnd', end)
  on('consume:asyncEnd', end)

  await using running = await RunningStandalone.start()
  const options = { nameServers: [running.server.nameServerAddress], group: 'tests' }
  await using producer = await TransactionProducer.start({
    ...options,
    autoBatch: true,
    sendTimeoutMs: 20_000,
    checkTransaction: () => 'commit',
  })
  const message = (tags: string, body = 'x') => Object.freeze({ topic: 'T', tags, body })
  const sends: Record<string, (name: string) => Promise<unknown>> = {
    collected: (name) => producer.send(message(name)),
    compressed: (name) => producer.send(message(name, 'x'.repeat(5_000)), { shardingKey: 'k' }),
    oneway: (name) => producer.sendOneway(message(name)),
    batch: (name) => producer.sendBatch([message(name)]),
    transaction: (name) => producer.sendInTransaction(message(name), async () => 'commit'),
  }
  await Promise.all(
    Object.entries(sends).map(async ([name, send]) => {
      await contexts.with(begin(name, send), () => send(name))
      end(send)
    }),
  )
  await using _consumer = await PushConsumer.start({
    ...options,
    subscriptions: { T: '*' },
    consumeFrom: 'first',
    onMessage: async ([received]) => {
      await sleep(1)
      tracer.startSpan(`work on ${received!.tags}`, {}, contexts.active()).end()
      return 'success'
    },
  })

  await until(() => exporter.getFinishedSpans().length === 4 * Object.keys(sends).length)
  const finished = exporter.getFinishedSpans()
  const pathTo = ({ name, parentSpanContext: link }: ReadableSpan): string => {
    const parent = finished.find((span) => span.spanContext().spanId === link?.spanId)
    return parent === undefined ? name : `${pathTo(parent)} > ${name}`
  }
  for (const name of Object.keys(sends)) {
    expect(finished.map(pathTo)).toContain(`${name} > send > consume > work on ${name}`)
  }
  expect(new Set(finished.map((span) => span.spanContext().traceId)).size).toBe(5)
})
