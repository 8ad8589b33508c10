/**
 * Runs each scenario with both clients on both brokers, and on Agena's again as a least-privileged
 * user over TLS. The result must be the same as with Apache RocketMQ's client and broker, unless
 * gaps.json lists a difference.
 */
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { conformanceGaps, conformanceScenarios } from '../../../scripts/conformance/catalogue.ts'
import { describeWithJava } from '../lane.ts'
import { type Column, columns, control, securedColumns } from './columns.ts'
import { Matrix } from './matrix.ts'
import { disturbing, type Scenario, scenarios } from './scenarios/index.ts'
import { Stage } from './stage.ts'

const TIMEOUT_MS = 240_000
const DIFFERENCE = 'differs, as gaps.json says'
const NO_DIFFERENCE = 'is the same: remove it from gaps.json'

type Outcome = { readonly result: unknown } | { readonly failure: string }

interface Comparison {
  readonly name: string
  readonly scenario: Scenario
  readonly columns: readonly Column[]
}

/** The outcomes of the control column by scenario. Each runs once. */
const references = new Map<string, Promise<Outcome>>()

describeWithJava('conformance with Apache RocketMQ', () => {
  let matrix: Matrix
  beforeAll(async () => {
    matrix = await Matrix.open()
  })
  afterAll(() => matrix[Symbol.asyncDispose]())

  function testAll(isDisturbing: boolean): void {
    const chosen = Object.entries(scenarios).filter(
      ([name]) => disturbing.has(name) === isDisturbing,
    )
    const rows = chosen.flatMap(([name, scenario]) => [
      [name, { name, scenario, columns }] as const,
      [
        `${name} as a least-privileged user over TLS`,
        { name, scenario, columns: securedColumns },
      ] as const,
    ])
    test.each(rows)('%s', { timeout: TIMEOUT_MS }, async (_title, comparison) => {
      const { actual, expected } = await compare(matrix, comparison)
      expect(actual).toEqual(expected)
    })
  }
  describe.concurrent('at the same time', () => testAll(false))
  describe('one at a time', () => testAll(true))
})

/** Runs a scenario in some columns. Returns the actual and the expected outcomes by column. */
async function compare(matrix: Matrix, { name, scenario, columns: chosen }: Comparison) {
  const controlRun = references.get(name) ?? run(matrix, name, scenario, control)
  references.set(name, controlRun)
  const others = await Promise.all(chosen.map((column) => run(matrix, name, scenario, column)))
  const reference = await controlRun
  if ('failure' in reference) throw new Error(`fails with RocketMQ alone: ${reference.failure}`)
  const gaps = conformanceGaps.filter((gap) => gap.scenario === name).map(({ column }) => column)
  const rows = chosen.map(({ name: column, client, broker }, at) => {
    const outcome = others[at]
    if (!gaps.includes(`${client}-${broker}`)) return [column, outcome, reference]
    const difference = isDeepStrictEqual(outcome, reference) ? NO_DIFFERENCE : DIFFERENCE
    return [column, difference, DIFFERENCE]
  })
  return {
    actual: Object.fromEntries(rows.map(([column, outcome]) => [column, outcome])),
    expected: Object.fromEntries(rows.map(([column, , outcome]) => [column, outcome])),
  }
}

async function run(
  matrix: Matrix,
  scenarioName: string,
  scenario: Scenario,
  column: Column,
): Promise<Outcome> {
  const name = `${scenarioName}-${column.name}`
  const stage = new Stage(await matrix.pairOf(column, name), name)
  try {
    const text = JSON.stringify(await scenario(stage))
    // Topics and groups have different names in each column.
    return { result: JSON.parse(text.replaceAll(name, 'NAME')) }
  } catch (error) {
    return { failure: error instanceof Error ? String(error.stack) : String(error) }
  } finally {
    await stage.clean()
  }
}

test('gaps.json names existing scenarios and columns', () => {
  for (const { column, scenario, why } of conformanceGaps) {
    expect(conformanceScenarios.map(({ name }) => name)).toContain(scenario)
    expect(columns.map(({ name }) => name)).toContain(column)
    expect(why).not.toBe('')
  }
})
