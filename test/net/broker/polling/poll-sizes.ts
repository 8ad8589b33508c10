/**
 * Prints the measured and the estimated heap of a request, after the first requests of its kind
 * were garbage collected: `node --expose-gc poll-sizes.js pull|pop`.
 */
import { PopPoll } from '../../../../net/broker/pop/pop-poll.ts'
import { Pull } from '../../../../net/broker/pull/pull-request.ts'

const names = { group: 'G', topic: 'T', expressionType: '', expression: '' }
const fields = { names, sysFlag: 0, queueOffset: 2 ** 40, subVersion: 2 ** 40 } as never
const unused = {} as never
const nothing = () => undefined
const search = { code: 0, allowanceOf: nothing, look: nothing, isReading: nothing }
const popArguments = [
  { remove: nothing },
  { ...search, isFound: () => true },
  { group: 'G', topic: 'T', queueId: 0, waitMs: 0 },
  { connection: unused, resolve: nothing },
] as unknown as ConstructorParameters<typeof PopPoll>

function create() {
  if (process.argv[2] === 'pop') return new PopPoll(...popArguments)
  return new Pull(fields, unused, unused, unused)
}

function createAndDrop() {
  create()
}

function collect() {
  for (let count = 0; count < 3; count += 1) globalThis.gc!()
  return process.memoryUsage().heapUsed
}

for (let count = 0; count < 12; count += 1) {
  createAndDrop()
  collect()
}
const before = collect()
const polls = Array.from({ length: 20_000 }, create)
const measured = (collect() - before) / polls.length
process.stdout.write(JSON.stringify({ measured, estimated: polls[0]!.heapBytes }))
