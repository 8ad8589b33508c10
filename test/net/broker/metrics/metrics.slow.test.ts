/**
 * Goal: `/metrics` has what happened in the broker, with RocketMQ's names and labels.
 * Method: raw requests to a running broker, and scrapes of the server in its thread.
 */
import { existsSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { labelsOf } from '../../../../net/broker/metrics/metrics.ts'
import { RequestCode } from '../../../../net/protocol/request-code.ts'
import { createResponse } from '../../../../net/remoting/remoting-command.ts'
import { clockOfFile } from '../../../helpers/clock-of-file.ts'
import { RawMember } from '../../../helpers/raw-member.ts'
import {
  newName,
  pullFields,
  RunningStandalone,
  sendFields,
} from '../../../helpers/running-standalone.ts'
import { whenBuilt } from '../../../helpers/until.ts'
import { JAVA_SERIES } from '../../metrics/java-series.ts'
import { type Sample, samplesOf } from '../../metrics/samples.ts'

const OWN_LABELS = ['cluster', 'node_id', 'node_type', 'zone']

const clock = clockOfFile()
let running: RunningStandalone
let port: number

beforeAll(async () => {
  running = await RunningStandalone.start({ clusterName: 'shops', metricsLabel: 'zone:a' })
  port = await running.server.broker.serveWeb({ host: '127.0.0.1', port: 0, routeSets: [] })
})

afterAll(() => running[Symbol.asyncDispose]())

async function scrape(): Promise<Sample[]> {
  // Snapshots are a second apart, or more.
  await clock.skip(1000)
  const answer = await fetch(`http://127.0.0.1:${port}/metrics`)
  return samplesOf(await answer.text())
}

/** The values of a metric with some labels. */
async function valuesOf(name: string, labels: Record<string, string>) {
  const isMeant = (sample: Sample) =>
    sample.name === name &&
    Object.entries(labels).every(([key, value]) => sample.labels[key] === value)
  const samples = await scrape()
  return samples.filter(isMeant).map(({ value }) => value)
}

async function send(topic: string, count: number) {
  for (let at = 0; at < count; at += 1) {
    await running.ask(RequestCode.SEND_MESSAGE_V2, sendFields(topic), Buffer.from('x'))
  }
  // A pull gets only messages whose units are built.
  await whenBuilt(running.server.broker.store)
}

/** Pulls as a group, and commits an offset. */
async function consume(topic: string, group: string, messageCount: number, committed: number) {
  const more = { consumerGroup: group, maxMsgNums: messageCount }
  await running.ask(RequestCode.PULL_MESSAGE, pullFields(topic, more))
  const offset = { consumerGroup: group, topic, queueId: 0, commitOffset: committed }
  await running.ask(RequestCode.UPDATE_CONSUMER_OFFSET, offset)
}

test('counts what a topic gets, and shows how far a group is', async () => {
  const [topic, group] = [newName('Orders'), newName('billing')]
  await send(topic, 5)
  await consume(topic, group, 3, 2)
  await expect.poll(() => valuesOf('rocketmq_consumer_lag_messages', { topic })).toEqual([3])
  expect(await valuesOf('rocketmq_messages_in_total', { topic })).toEqual([5])
  expect(await valuesOf('agena_send_seconds_count', { topic })).toEqual([5])
  expect(await valuesOf('rocketmq_messages_out_total', { topic })).toEqual([3])
  expect(await valuesOf('rocketmq_consumer_inflight_messages', { topic })).toEqual([1])
  expect(await valuesOf('rocketmq_consumer_ready_messages', { topic })).toEqual([2])
  expect(await valuesOf('agena_consumer_committed_offset', { topic, queue_id: '0' })).toEqual([2])
  expect(await valuesOf('agena_consumer_queue_lag_messages', { topic })).toEqual([3])
  const age = () => valuesOf('rocketmq_consumer_lag_latency_milliseconds', { topic })
  await expect.poll(age).toEqual([expect.any(Number)])
  const [ageMs] = await age()
  expect(ageMs).toBeGreaterThan(0)
  expect(ageMs).toBeLessThan(60_000)
})

test('deleted topics and groups are gone from the next scrapes', async () => {
  const topics = [newName(), newName()]
  const group = newName('shipping')
  for (const topic of topics) {
    await send(topic, 2)
    await consume(topic, group, 1, 1)
  }
  const lagging = () => valuesOf('rocketmq_consumer_lag_messages', { consumer_group: group })
  await expect.poll(lagging).toEqual([1, 1])
  await running.ask(RequestCode.DELETE_TOPIC_IN_BROKER, { topic: topics[0]! })
  await expect.poll(lagging).toEqual([1])
  await running.ask(RequestCode.DELETE_SUBSCRIPTIONGROUP, { groupName: group, cleanOffset: false })
  await expect.poll(lagging).toEqual([])
  const text = JSON.stringify(await scrape())
  expect(text).not.toContain(group)
  expect(text).not.toContain(topics[0])
  expect(text).toContain(topics[1])
})

test('counts refused sends by topic and reason, without invented names', async () => {
  const topic = newName()
  const bad = sendFields(newName(), { c: 'NoSuchTopic' })
  expect(await running.ask(RequestCode.SEND_MESSAGE_V2, bad)).toMatchObject({ code: 17 })
  await send(topic, 1)
  const nul = sendFields(topic, { i: 'a\u0001b\u0000c\u0002' })
  expect(await running.ask(RequestCode.SEND_MESSAGE_V2, nul)).toMatchObject({ code: 13 })
  const failed = (labels: Record<string, string>) => valuesOf('agena_sends_failed_total', labels)
  await expect.poll(() => failed({ topic, response_code: 'message_illegal' })).toEqual([1])
  expect(await failed({ response_code: 'topic_not_exist', topic: '' })).toEqual([1])
})

describe('the series that RocketMQ has, too', () => {
  test('have its labels', async () => {
    await send(newName(), 1)
    await expect.poll(() => valuesOf('rocketmq_messages_in_total', {})).not.toEqual([])
    for (const { name, labels } of await scrape()) {
      expect(Object.keys(labels)).toEqual(expect.arrayContaining(OWN_LABELS))
      const own = Object.keys(labels).filter((label) => !OWN_LABELS.includes(label))
      // Dead letters are counted by group, whatever topic they come from.
      if (name === 'rocketmq_send_to_dlq_messages_total') own.push('topic')
      const ofJava = JAVA_SERIES.get(name)
      if (ofJava !== undefined) expect([name, ...own.sort()]).toEqual([name, ...ofJava])
      else expect(name).toMatch(/^(agena|process)_|^rocketmq_(half|commit|rollback)_messages/)
    }
  })
})

test('shows clients, and what consumers tell about their listeners', async () => {
  const [topic, group] = [newName(), newName('shipping')]
  const status = { consumeFailedMsgs: 1, consumeFailedTPS: 0.5, consumeOKTPS: 4, consumeRT: 250 }
  const body = Buffer.from(
    JSON.stringify({ statusTable: { [topic]: { ...status, pullRT: 20, pullTPS: 2 } } }),
  )
  await using member = new RawMember(running.server.brokerAddress, 'c-1', (request) =>
    createResponse(request, 0, { body }),
  )
  await member.beat({ group, topics: { [topic]: '*' } })
  const labels = { consumer_group: group }
  await expect.poll(() => valuesOf('rocketmq_consumer_connections', labels)).toEqual([1])
  await expect.poll(() => valuesOf('agena_consumer_handle_seconds', labels)).toEqual([0.25])
  expect(await valuesOf('agena_consumer_done_per_second', { ...labels, topic })).toEqual([4])
  expect(await valuesOf('agena_consumer_failed_per_second', labels)).toEqual([0.5])
  expect(await valuesOf('agena_consumer_pull_seconds', labels)).toEqual([0.02])
  expect(member.pushed(RequestCode.GET_CONSUMER_RUNNING_INFO)).toHaveLength(1)
})

test('a client cannot invent labels or series', async () => {
  const group = newName('inventive')
  const forged = 'x"} 1\nforged{a="\\'
  await using member = new RawMember(running.server.brokerAddress, 'c-2')
  const consumerDataSet = [{ groupName: group, consumeType: forged }]
  const body = Buffer.from(JSON.stringify({ clientID: 'c-2', consumerDataSet }))
  await member.ask(RequestCode.HEART_BEAT, {}, body, forged)
  const labels = { consumer_group: group, language: 'other', consume_mode: 'other' }
  await expect.poll(() => valuesOf('rocketmq_consumer_connections', labels)).toEqual([1])
})

test('serves the rules for alerts and a board', async () => {
  const metrics = await fetch(`http://127.0.0.1:${port}/metrics`)
  expect(metrics.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8')
  const rules = await fetch(`http://127.0.0.1:${port}/metrics/alerts.yml`)
  expect(await rules.text()).toContain('- alert: ConsumerStands')
  const board = await fetch(`http://127.0.0.1:${port}/metrics/grafana.json`)
  expect(await board.json()).toMatchObject({ title: 'Agena' })
})

test('PROM opens the port, and a broker whose port is taken works without', async () => {
  const lines: string[] = []
  const log = (line: string) => lines.push(line)
  const options = { metricsExporterType: 'PROM', metricsPromExporterPort: port } as const
  const logger = { info: log, warn: log, error: log }
  await using other = await RunningStandalone.start(options, { logger })
  const complaint = `no metrics: cannot listen on 127.0.0.1 port ${port} for HTTP`
  await expect.poll(() => lines).toContainEqual(expect.stringContaining(complaint))
  const answer = await other.ask(RequestCode.SEND_MESSAGE_V2, sendFields(newName()))
  expect(answer.code).toBe(0)
  await using free = await RunningStandalone.start(
    { ...options, metricsPromExporterPort: 0 },
    { logger },
  )
  await expect.poll(() => lines).toContainEqual(expect.stringMatching(/^metrics are at http:/))
  const address = lines
    .find((line) => line.startsWith('metrics are at'))!
    .split(' ')
    .at(-1)!
  const scraped = await fetch(address)
  expect(await scraped.text()).toContain(`node_id="${free.server.broker.config.brokerName}"`)
})

test('has the latency of flushes and of waiting reads, and the costs of the process', async () => {
  const firstOf = async (name: string) => (await valuesOf(name, {}))[0]
  const { store } = running.server.broker
  await send(newName('Orders'), 1)
  store.wantFlush(store.log.writtenOffset)
  await expect.poll(() => firstOf('agena_flush_seconds_sum')).toBeGreaterThan(0)
  const readCount = await firstOf('agena_disk_read_seconds_count')
  const loads = [Promise.resolve()]
  await store.reads.run((missing) => {
    for (const load of loads.splice(0)) missing.addPending(load)
  })
  await expect.poll(() => firstOf('agena_disk_read_seconds_count')).toBeGreaterThan(readCount!)
  const { user, system } = process.cpuUsage()
  expect(await firstOf('process_cpu_seconds_total')).toBeGreaterThanOrEqual((user + system) / 1e6)
  if (!existsSync('/proc/self/fd')) return
  expect(await firstOf('process_resident_memory_bytes')).toBeGreaterThan(1e7)
  expect(await firstOf('process_open_fds')).toBeLessThan((await firstOf('process_max_fds'))!)
})

test('renames each label of metricsLabel for which Prometheus would reject the scrape', () => {
  const taken = ['version', 'topic', 'le', 'storage_medium', '__name__', '1st']
  const metricsLabel = [...taken, 'type', 'cluster'].map((name) => `${name}:x`).join()
  const labels = labelsOf({ ...running.server.broker.config, metricsLabel })
  const added = [...labels.keys()].filter((name) => labels.get(name) === 'x')
  expect(added).toEqual([...taken.map((name) => `exported_${name}`), 'type'])
})
