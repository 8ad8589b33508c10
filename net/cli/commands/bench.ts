import process from 'node:process'
import { Command, Option } from 'commander'
import { GIB } from '../../../engine/base/units.ts'
import {
  addressArgument,
  bytesArgument,
  durationArgument,
  integerArgument,
  repeated,
} from '../arguments.ts'
import type {
  AppendBenchOptions,
  ConsumeBenchOptions,
  EndToEndBenchOptions,
  MeasureOptions,
  SendBenchOptions,
  TimedBenchOptions,
} from '../load/bench-options.ts'
import type { BenchReport } from '../load/bench-report.ts'
import { DEFAULT_SEED, MIX_NAMES } from '../load/mix/mix-names.ts'
import { nameServerOption } from '../name-servers.ts'
import { outputWidth } from '../output-width.ts'
import { benchCompareCommand, benchRunCommand } from './bench-run.ts'

const CONSUMER_GROUP = 'agena_bench_consumer'
const SEED_MAX = 0xffff_ffff
const DESCRIPTION =
  'Measure a RocketMQ broker over the network, or the log library in this process.'
const EXAMPLES = `
Examples:
  agena bench run                                  this host in two minutes, with an HTML report
  agena bench send --size 128                      16 connections, 16 requests in flight on each
  agena bench send --mix minimal                   equal messages without keys or properties
  agena bench send --payload-file order.json       your own body, with the headers of the mix
  agena bench send --size 1KiB --connections 1 --in-flight 1 --duration 10s
  agena bench send --rate 20000 --pid $(pgrep -f BrokerStartup) --json
  agena bench send -n java-host:9876 --batch 32    a broker in another process, by its name server
  agena bench send --transactional                 each message in a transaction, which is committed
  agena bench send --pid 4711 --pid 4712           two shards, with the sum of their CPU time
  agena bench consume --pull 32                    the messages of "bench send", again and again
  agena bench e2e --rate 10000                     latency until a waiting consumer has the message
  agena bench e2e --rate 0 --connections 200 --in-flight 1 --groups 3    many producers and groups
  agena bench timed --rate 20000                   how late messages with a delivery time come
  agena bench timed --rate 1000000 --duration 1s --warmup 0s --delay 60s    a million at once
  agena bench append --size 1KiB --flush sync      the log library, without a broker

The realistic mix has keys, tags and 0 to 10 properties of varying length, some with Chinese text or
JSON, and bodies of varying size. Without --topic or --topics it uses four topics whose names start
with AgenaBench. The fixed mix is its control: the same mean sizes, but fixed widths and only ASCII.

With --rate, requests follow a schedule, and latency counts from the time when each was due, so that
a broker which stalls cannot slow the measurement down. The load generator then uses a whole core.
The connections are distributed over all brokers of the name server, unless there is --broker.
With --pid, the CPU time includes the work on queues and index after the last ack.
`

/** `agena bench`. */
export function benchCommand(): Command {
  return new Command('bench')
    .description(DESCRIPTION)
    .addHelpText('after', EXAMPLES)
    .addCommand(benchRunCommand())
    .addCommand(benchCompareCommand())
    .addCommand(sendCommand())
    .addCommand(consumeCommand())
    .addCommand(endToEndCommand())
    .addCommand(timedCommand())
    .addCommand(appendCommand())
}

function sendCommand(): Command {
  return withSendOptions(benchmark('send', 'measure throughput, latency and CPU time of sends', 16))
    .option('--batch <n>', 'messages in each request', integerArgument(1), 1)
    .addOption(
      new Option('--transactional', 'send each message in a transaction, and commit it').conflicts(
        'batch',
      ),
    )
    .option('--topics <n>', 'number of topics, TOPIC-0, TOPIC-1 …', integerArgument(1, 100_000))
    .option('--rate <n>', 'messages per second, on a schedule', integerArgument(1))
    .addOption(
      new Option('--delay <time>', 'time until each message is to be delivered')
        .argParser(durationArgument)
        .conflicts(['batch', 'transactional']),
    )
    .option('--any-queue', 'let the broker choose the queue of each request')
    .option('--stamp', 'write the time when it was due into each body; acks are read late then')
    .action(async (options: SendBenchOptions) => {
      const { runSend } = await import('../bench/presets/sends.ts')
      await report(options, await runSend(options))
    })
}

function consumeCommand(): Command {
  return withGroupOptions(benchmark('consume', 'measure pulls of the messages in a topic', 1))
    .option('--topics <n>', 'number of topics, TOPIC-0, TOPIC-1 …', integerArgument(1, 100_000))
    .addOption(mixOption('read the topics of this mix'))
    .option('--tags <expression>', 'filter by tags, "a || b"; "send" uses TagA and others')
    .addOption(new Option('--sql <condition>', 'filter by properties').conflicts('tags'))
    .addOption(
      new Option('--pop', 'pop the messages once, up to 32 at a time, and ack each').conflicts([
        'tags',
        'sql',
      ]),
    )
    .action(async (options: ConsumeBenchOptions) => {
      const { runConsume } = await import('../bench/presets/consume.ts')
      await report(options, await runConsume(options))
    })
}

function endToEndCommand(): Command {
  return withGroupOptions(
    withSendOptions(benchmark('e2e', 'measure the latency from a send to a consumer', 16)),
  )
    .option(
      '--rate <n>',
      'messages per second; 0 for as fast as possible',
      integerArgument(0),
      1000,
    )
    .option('--groups <n>', 'number of consumer groups, GROUP, GROUP-1 …', integerArgument(1, 1000))
    .action(async (options: Omit<EndToEndBenchOptions, 'batch'>) => {
      const { runEndToEnd } = await import('../bench/presets/sends.ts')
      await report(options, await runEndToEnd({ ...options, batch: 1 }))
    })
}

function timedCommand(): Command {
  return withSendOptions(
    benchmark('timed', 'measure how late messages with a delivery time come', 16),
  )
    .option('--rate <n>', 'messages that are due per second', integerArgument(1), 20_000)
    .addOption(timeOption('--delay <time>', 'time until the first is due', 10_000))
    .action(async (options: Omit<TimedBenchOptions, 'batch'>) => {
      const { runTimed } = await import('../bench/presets/timed.ts')
      await report(options, await runTimed({ ...options, batch: 1 }))
    })
}

function appendCommand(): Command {
  return withMeasureOptions(
    withSendOptions(new Command('append'))
      .description('measure the log library in this process')
      .option('--batch <n>', 'messages in each append', integerArgument(1), 1)
      .option('--in-flight <n>', 'appends in flight', integerArgument(1, 1_000_000), 1024)
      .option('--queues <n>', 'queues of each topic', integerArgument(1, 1024), 8)
      .addOption(
        new Option('--flush <mode>', 'complete appends before (async) or after (sync) a flush')
          .choices(['async', 'sync'])
          .default('async'),
      )
      .option('--segment-size <bytes>', "size of the log's files", bytesArgument, GIB)
      .option('--no-index', 'build no index of keys'),
  ).action(async (options: AppendBenchOptions) => {
    const { runAppend } = await import('../bench/presets/append.ts')
    await report(options, await runAppend(options))
  })
}

/** A benchmark of a broker, with the common options. */
function benchmark(name: string, description: string, inFlightCount: number): Command {
  const command = new Command(name)
    .description(description)
    .addOption(nameServerOption())
    .option('-b, --broker <host:port>', 'use only this broker', addressArgument)
    .option('-t, --topic <name>', 'topic, created if missing (default: those of the mix)')
    .option('--queues <n>', 'queues of a new topic', integerArgument(1, 1024), 8)
    .option('--connections <n>', 'connections', integerArgument(1, 10_000), 16)
    .option(
      '--in-flight <n>',
      'requests in flight on each',
      integerArgument(1, 100_000),
      inFlightCount,
    )
    .addOption(
      new Option('--pid <pid>', 'a process of the broker (repeatable)')
        .argParser(repeated(integerArgument(1)))
        .default([], 'none'),
    )
    .option('--durability <text>', 'meaning of an ack, if the broker does not say')
  return withMeasureOptions(command)
}

function withMeasureOptions(command: Command): Command {
  return command
    .option('--count <n>', 'number of messages to measure', integerArgument(1))
    .addOption(timeOption('--duration <time>', 'time to measure, without --count', 10_000))
    .addOption(timeOption('--warmup <time>', 'time to run before that', 2000))
    .option('--data <dir>', 'directory to measure fdatasync in; "append" works there', '.')
    .option('--hlog <file>', 'save the latencies as an HdrHistogram log')
    .option('--json', 'print the report as JSON')
    .option('--quiet', 'show no progress')
}

function timeOption(flags: string, description: string, defaultMs: number): Option {
  const text = `${defaultMs / 1000}s`
  return new Option(flags, description).argParser(durationArgument).default(defaultMs, text)
}

function withSendOptions(command: Command): Command {
  return command
    .option('--size <bytes>', 'mean size of the bodies', bytesArgument, 128)
    .addOption(mixOption('messages to send'))
    .option('--seed <n>', 'seed of the mix', integerArgument(0, SEED_MAX), DEFAULT_SEED)
    .addOption(new Option('--payload-file <file>', 'body of every message').conflicts('size'))
}

function mixOption(description: string): Option {
  return new Option('--mix <name>', description).choices(MIX_NAMES).default('realistic')
}

function withGroupOptions(command: Command): Command {
  return command
    .option('-g, --group <name>', 'consumer group', CONSUMER_GROUP)
    .option('--pull <n>', 'most messages of a pull', integerArgument(1, 1024), 32)
}

async function report(options: MeasureOptions, measured: BenchReport): Promise<void> {
  const { formatReport } = await import('../load/bench-report.ts')
  const text =
    options.json === true
      ? `${JSON.stringify(measured, undefined, 2)}\n`
      : formatReport(measured, outputWidth())
  process.stdout.write(text)
}
