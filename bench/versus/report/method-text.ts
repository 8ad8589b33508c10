/** What the manual says about the method of a run, taken from its results. */
import { figureOf } from '../outcome.ts'
import { ownOutcomes, type Results } from './results-file.ts'

export function runLine({ date, machine, options, outcomes }: Results): string {
  const measured = outcomes
    .flatMap(({ contenders }) => contenders)
    .filter(({ samples }) => samples.length > 0)
  const versions = Object.entries({ Redis: machine.redis, Kafka: machine.kafka })
    .filter(([name]) => measured.some((contender) => contender.name === name))
    .map(([name, version]) => `, ${name} ${version}`)
  return `Agena ${machine.agena}, measured on ${date.split('T')[0]} with the realistic mix, on \
${machine.cores} cores (${machine.processor})
that also ran the load generator, \
against RocketMQ 5.5.0 with a heap of ${options.javaHeap}${versions.join('')}.
More than ${machine.cores} cores were not measured.`
}

export function chineseRunLine({ date, machine, options }: Results): string {
  return `Agena ${machine.agena}，测于 ${date.split('T')[0]}，使用贴近真实业务的消息组合；\
${machine.cores} 个核心（${machine.processor}）同时运行压测程序。\
对比对象为 RocketMQ 5.5.0（堆内存 ${options.javaHeap}）。未测量超过 ${machine.cores} 个核心的情况。`
}

export function methodText(results: Results): string {
  const { durationMs, javaHeap, javaWarmupMs } = results.options
  const outcomes = ownOutcomes(results)
  const all = outcomes.flatMap(({ row, contenders }) => {
    return contenders.map((one) => ({ ...one, text: `${one.name} in \`${row.id}\`` }))
  })
  const rounds = all.map(({ samples }) => samples.length).filter((count) => count > 0)
  const seconds = all.flatMap(({ samples }) => samples[0]?.warmUpMs ?? []).map((ms) => ms / 1000)
  const unsteady = all.filter(({ samples }) => samples[0]?.isSteady === false)
  const failed = all.filter(({ failure }) => failure !== undefined)
  const percents = outcomes.flatMap((outcome) => {
    return figureOf(outcome, 'RocketMQ', 'collectingPercent')?.median ?? []
  })
  const lines = [
    `- **Rounds.** Each row has ${rangeText(rounds)} rounds, usually of ${durationMs / 1000} s.`,
    failed.length > 0 && `  A round failed for ${failed.map(({ text }) => text).join(', ')}.`,
    `- **Warm-up.** RocketMQ runs under load for ${javaWarmupMs / 1000} s after its start.`,
    seconds.length > 0 &&
      `  Before a row, it and Kafka run the row's load until the rate has stopped rising and their
  compilers are almost idle, here for ${rangeText(seconds)} s.`,
    unsteady.length > 0 &&
      `  The warm-up reached its time limit for ${unsteady.map(({ text }) => text).join(', ')}.`,
    `- **Heap.** RocketMQ has a heap of ${javaHeap} (\`--java-heap\`); its start script takes 8g.`,
    percents.length > 0 &&
      `  Garbage collection, which a larger heap would lessen, took ${rangeText(percents)} % \
of its CPU time.`,
  ]
  return lines.filter(Boolean).join('\n')
}

function rangeText(values: readonly number[]): string {
  return [...new Set([Math.min(...values), Math.max(...values)].map(Math.round))].join(' to ')
}
