/**
 * The program that runs on each host, beside the installed package. It prints `NAME: JSON` lines.
 *
 *     workload.mjs FOLDER fill
 *     workload.mjs FOLDER read          reads, and then writes until it is killed
 *     workload.mjs FOLDER recover N     checks the first N of those messages
 *
 * In a virtual machine, AGENA_GUEST_DISK names the folder's block device.
 */
import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { release } from 'node:os'
import { join } from 'node:path'
import { usableCores, usableMemory } from '../../engine/base/host.ts'
import { MIB } from '../../engine/base/units.ts'
import { segmentName } from '../../engine/format/segment-name.ts'
import { Workload } from './workload.ts'

const WRITE_COUNT_MAX = 100_000
const GUEST_DISK = process.env['AGENA_GUEST_DISK']

const [folder, step, count] = process.argv.slice(2)
await run()
report('finished', step)

async function run(): Promise<void> {
  await using workload = await Workload.open(folder!)
  if (step === 'fill') return await workload.fill()
  if (step === 'recover') return await workload.checkWritten(Number(count))
  report('host', {
    system: `${process.platform}-${process.arch}`,
    kernel: release().split('.', 2).join('.'),
    fileAccess: workload.library.fileAccess,
    cores: usableCores(),
    memoryMib: usableMemory() / MIB,
  })
  for (const way of ['Pull', 'Pop', 'Key', 'Stream'] as const) {
    if (GUEST_DISK !== undefined) evict()
    const before = diskReadCount()
    await workload[`readBy${way}`]()
    report(way, { hasReadDisk: diskReadCount() > before })
  }
  for (let index = 0; index < WRITE_COUNT_MAX; index += 1) {
    await workload.write(index)
    report('acknowledged', index + 1)
  }
}

/**
 * Empties the page cache, and reads the first byte of each queue file that is pulled. The kernel
 * then marks a later page for read-ahead, at which Linux 5.10 ends a read with `RWF_NOWAIT`.
 */
function evict(): void {
  writeFileSync('/proc/sys/vm/drop_caches', '1')
  const topic = join(folder!, 'broker/consumequeue/Pulled')
  for (const queue of readdirSync(topic)) {
    const fd = openSync(join(topic, queue, segmentName(0)), 'r')
    readSync(fd, Buffer.alloc(1))
    closeSync(fd)
  }
}

function diskReadCount(): number {
  if (GUEST_DISK === undefined) return 0
  return Number.parseInt(readFileSync(`/sys/block/${GUEST_DISK}/stat`, 'latin1'), 10)
}

function report(name: string, value: unknown): void {
  writeSync(1, `${name}: ${JSON.stringify(value)}\n`)
}
