/** Measures the memory of many writes or of many small stores, and prints it as JSON. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { KIB } from '../../engine/base/units.ts'
import { openStore } from '../../workers/index.ts'
import type { FootprintSample } from './rows.ts'

const FIFTH_COUNT = 2_000_000
const STORE_COUNT = 50
const [load, directory] = process.argv.slice(2) as ['writes' | 'stores', string]

let memoryMiB = 0
function noteMemory(): void {
  const [, kib] = /RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))!
  memoryMiB = Math.max(memoryMiB, Math.ceil(Number(kib) / KIB))
}

async function writes(): Promise<FootprintSample> {
  await using store = await openStore(directory)
  const queue = store.queue<string>('log', { codec: 'text' })
  const texts = Array.from({ length: 100 }, (_, index) => `订单 ${index} `.repeat(1 + (index % 12)))
  const seconds: number[] = []
  for (let fifth = 0; fifth < 5; fifth += 1) {
    const startMs = performance.now()
    for (let count = 0; count < FIFTH_COUNT; count += 1) {
      if (queue.write(texts[count % texts.length]!)) continue
      noteMemory()
      await store.drained()
    }
    seconds.push((performance.now() - startMs) / 1000)
  }
  return { memoryMiB, fifths: [seconds[0]!, seconds.at(-1)!] }
}

async function stores(): Promise<FootprintSample> {
  for (let index = 0; index < STORE_COUNT; index += 1) {
    const store = await openStore(join(directory, `${index}`), { size: 'small' })
    await store.append({ topic: 'log', body: 'one', keys: ['key'] })
    await store.query('log', 'key')
    noteMemory()
  }
  const diskMiB = Number.parseInt(execFileSync('du', ['-sm', join(directory, '0')]).toString(), 10)
  return { memoryMiB, diskMiB }
}

process.stdout.write(JSON.stringify(await (load === 'writes' ? writes() : stores())))
