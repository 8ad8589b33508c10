/**
 * Goal: readers get whole snapshots, and the text that Prometheus expects.
 * Method: a writer and a reader on the same memory.
 */

import { expect, test } from 'vitest'
import { TIME_BOUNDS_SECONDS } from '../../../engine/base/time-histogram.ts'
import { metricsText } from '../../../net/metrics/metrics-text.ts'
import { APPENDS, DELIVERIES, HEALTH, REQUEST_QUEUES, TOPICS } from '../../../net/metrics/series.ts'
import { allocateMetrics, heartbeatOf } from '../../../net/metrics/snapshot-layout.ts'
import { SnapshotReader } from '../../../net/metrics/snapshot-reader.ts'
import { SnapshotWriter } from '../../../net/metrics/snapshot-writer.ts'

const COMMON = new Map([['cluster', 'c "1"']])
const CLUSTER = String.raw`cluster="c \"1\""`

function open() {
  const memory = allocateMetrics()
  const writer = new SnapshotWriter(memory)
  // However long a test takes, its snapshots are not stale.
  const heartbeat = heartbeatOf(memory).fill(2n ** 62n)
  return { heartbeat, writer, reader: new SnapshotReader(memory) }
}

function writeTopic(writer: SnapshotWriter, topic: string, count: number) {
  writer.row(TOPICS)
  for (const label of [topic, 'normal', 'false']) writer.label(label)
  for (const value of [count, count * 10, Number.NaN, Number.NaN]) writer.value(value)
}

test('there is no text before the first snapshot', () => {
  const { writer, reader } = open()
  expect(reader.read()).toBeUndefined()
  writer.begin()
  expect(reader.read()).toBeUndefined()
})

test('a stale snapshot shows no healthy broker', () => {
  const { heartbeat, writer, reader } = open()
  writer.begin()
  writer.row(HEALTH)
  for (const value of [1, 1]) writer.value(value)
  writer.publish()
  const shown = () => metricsText(reader.read()!, COMMON).match(/(?<=code=")\w+|(?<=} )\d$/gm)
  heartbeat.fill(process.hrtime.bigint() - 3_000_000_000n)
  expect(shown()).toEqual(['0', '0', 'EVENT_LOOP_BLOCKED', '1'])
  writer.beat()
  expect(shown()).toEqual(['1', '1'])
  writer.close()
  expect(shown()).toEqual(['0', '0', 'SERVER_STOPPING', '1'])
})

test('numbers become the lines of their metrics, with all labels', () => {
  const { writer, reader } = open()
  writer.begin()
  writeTopic(writer, 'Örders\\"\n', 3)
  writer.row(DELIVERIES)
  for (const label of ['billing', 'Orders', 'false']) writer.label(label)
  for (const value of [2, 20]) writer.value(value)
  writeTopic(writer, 'Bills', 1)
  writer.publish()
  const odd = String.raw`{topic="Örders\\\"\n",message_type="normal",is_system="false",${CLUSTER}}`
  const plain = `{topic="Bills",message_type="normal",is_system="false",${CLUSTER}}`
  const group = `{consumer_group="billing",topic="Orders",is_system="false",${CLUSTER}}`
  expect(metricsText(reader.read()!, COMMON).split('\n')).toEqual([
    '# HELP rocketmq_messages_in_total Stored messages.',
    '# TYPE rocketmq_messages_in_total counter',
    `rocketmq_messages_in_total${odd} 3`,
    `rocketmq_messages_in_total${plain} 1`,
    '# HELP rocketmq_throughput_in_total Stored bytes.',
    '# TYPE rocketmq_throughput_in_total counter',
    `rocketmq_throughput_in_total${odd} 30`,
    `rocketmq_throughput_in_total${plain} 10`,
    '# HELP rocketmq_messages_out_total Delivered messages.',
    '# TYPE rocketmq_messages_out_total counter',
    `rocketmq_messages_out_total${group} 2`,
    '# HELP rocketmq_throughput_out_total Delivered bytes.',
    '# TYPE rocketmq_throughput_out_total counter',
    `rocketmq_throughput_out_total${group} 20`,
    '',
  ])
})

test('a histogram has its buckets, sum and count', () => {
  const { writer, reader } = open()
  writer.begin()
  writer.row(APPENDS)
  for (let place = 0; place <= TIME_BOUNDS_SECONDS.length; place += 1) writer.value(place)
  writer.value(0.5)
  writer.value(15)
  writer.publish()
  const lines = metricsText(reader.read()!, new Map()).split('\n')
  expect(lines[2]).toBe('agena_append_seconds_bucket{le="0.0001",} 0')
  expect(lines.slice(-4)).toEqual([
    'agena_append_seconds_bucket{le="+Inf",} 15',
    'agena_append_seconds_sum{} 0.5',
    'agena_append_seconds_count{} 15',
    '',
  ])
})

test('names last over thousands of snapshots, and rows that are gone do not come back', () => {
  const { writer, reader } = open()
  for (let second = 1; second <= 8000; second += 1) {
    writer.begin()
    writeTopic(writer, 'old', second)
    if (second % 1000 < 500) writeTopic(writer, `new ${second}`, second)
    writer.publish()
    if (second % 97 !== 0) continue
    const text = metricsText(reader.read()!, new Map())
    expect(text).toContain(`rocketmq_messages_in_total{topic="old",`)
    expect(text.includes('new')).toBe(second % 1000 < 500)
    if (second % 1000 < 500) expect(text).toContain(`topic="new ${second}",`)
  }
})

test('the snapshot in progress is not seen, and the one before it stays whole', () => {
  const { writer, reader } = open()
  for (const count of [1, 2]) {
    writer.begin()
    writeTopic(writer, 'Orders', count)
    writer.publish()
  }
  writer.begin()
  writeTopic(writer, 'Orders', 3)
  expect(metricsText(reader.read()!, new Map())).toContain('} 2\n')
})

test('rows that do not fit are left out', () => {
  const { writer, reader } = open()
  writer.begin()
  let count = 0
  while (writer.row(REQUEST_QUEUES)) {
    writer.label(String(count % 1000))
    writer.value(count)
    count += 1
  }
  expect(writer.isFull).toBe(true)
  writer.publish()
  expect(reader.read()?.numbers.length).toBe(count * 3)
  writer.begin()
  expect(writer.isFull).toBe(false)
})
