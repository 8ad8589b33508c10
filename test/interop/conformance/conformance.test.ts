/**
 * Runs each scenario with both clients on Agena's broker, also as a least-privileged user over TLS,
 * and with Agena's client on Apache RocketMQ's broker. The result must be the recorded one of
 * RocketMQ's client and broker, unless gaps.json lists a difference.
 */
import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { conformanceGaps, conformanceScenarios } from '../../../scripts/conformance/catalogue.ts'
import { packageRoot } from '../../../scripts/package-root.ts'
import { describeWithJava } from '../lane.ts'
import { isControlLive, Recording } from '../recording.ts'
import { type Column, columns, columnsOf, control } from './columns.ts'
import { Matrix } from './matrix.ts'
import { disturbing, type Scenario, type ScenarioName, scenarios } from './scenarios/index.ts'
import { Stage } from './stage.ts'

const TIMEOUT_MS = 240_000
const DIFFERENCE = 'differs, as gaps.json says'
const NO_DIFFERENCE = 'is the same: remove it from gaps.json'
const TEXT_LENGTH_MAX = 200
/**
 * These run alone. With many scenarios, new JVMs load their classes in all threads at once, and
 * requests exceed the fixed timeouts of clients, which then drop traces.
 */
const WARM_UP: ReadonlySet<string> = new Set<ScenarioName>(['retry-level', 'message-trace'])
const SCENARIO_FILES = readdirSync(join(packageRoot, 'test/interop/conformance/scenarios'))
  .sort()
  .map((file) => `conformance/scenarios/${file}`)

interface Comparison {
  readonly name: string
  readonly scenario: Scenario
  readonly columns: readonly Column[]
}

describeWithJava('conformance with Apache RocketMQ', () => {
  const recording = new Recording('conformance', [...SCENARIO_FILES, 'conformance/contents.ts'])
  let matrix: Matrix
  beforeAll(async () => {
    matrix = await Matrix.open()
  })
  afterAll(() => matrix[Symbol.asyncDispose]())

  function testAll(isChosen: (name: string) => boolean): void {
    const rows = Object.entries(scenarios)
      .map(([name, scenario], at) => [name, { name, scenario, columns: columnsOf(at) }] as const)
      .filter(([name]) => isChosen(name))
    test.each(rows)('%s', { timeout: TIMEOUT_MS }, async (_name, comparison) => {
      const { actual, expected } = await compare(matrix, recording, comparison)
      expect(actual).toEqual(expected)
    })
  }
  describe('first', () => testAll((name) => WARM_UP.has(name)))
  describe.concurrent('at the same time', () => {
    testAll((name) => !WARM_UP.has(name) && !disturbing.has(name))
  })
  describe('one at a time', () => testAll((name) => disturbing.has(name)))
})

/** Runs a scenario in some columns. Returns the actual and the expected results by column. */
async function compare(matrix: Matrix, recording: Recording, comparison: Comparison) {
  const { name, columns: chosen } = comparison
  const [reference, ...others] = await Promise.all([
    recording.of(name, () => run(matrix, comparison, control)),
    ...chosen.map((column) => run(matrix, comparison, column).catch(failureOf)),
  ])
  const gaps = conformanceGaps.filter((gap) => gap.scenario === name).map(({ column }) => column)
  const rows = chosen.map(({ name: column, client, broker }, at) => {
    const result = others[at]
    const isGap = gaps.includes(`${client}-${broker}`) && !(result instanceof Error)
    if (!isGap) return [column, result instanceof Error ? result.stack : result, reference]
    return [column, isDeepStrictEqual(result, reference) ? NO_DIFFERENCE : DIFFERENCE, DIFFERENCE]
  })
  return {
    actual: Object.fromEntries(rows.map(([column, result]) => [column, result])),
    expected: Object.fromEntries(rows.map(([column, , result]) => [column, result])),
  }
}

function failureOf(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error))
}

async function run(matrix: Matrix, comparison: Comparison, column: Column): Promise<unknown> {
  const name = `${comparison.name}-${column.name}`
  const running = isControlLive ? [control, ...comparison.columns] : comparison.columns
  const stage = new Stage(await matrix.pairOf(column, name, running), name)
  try {
    // Topics and groups have different names in each column.
    const text = JSON.stringify(await comparison.scenario(stage)).replaceAll(name, 'NAME')
    return JSON.parse(text, (_key, value: unknown) => abridged(value))
  } finally {
    await stage.clean()
  }
}

/** Replaces the end of a long text by its hash, which keeps the recording small. */
function abridged(value: unknown): unknown {
  if (typeof value !== 'string' || value.length <= TEXT_LENGTH_MAX) return value
  const hash = createHash('sha256').update(value).digest('hex').slice(0, 16)
  return `${value.slice(0, 30)}… (${value.length} characters, ${hash})`
}

test('gaps.json names existing scenarios and columns', () => {
  for (const { column, scenario, why } of conformanceGaps) {
    expect(conformanceScenarios.map(({ name }) => name)).toContain(scenario)
    expect(columns.map(({ name }) => name)).toContain(column)
    expect(why).not.toBe('')
  }
})
