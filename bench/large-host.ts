/**
 * Loaded into a broker with `--import`, so that it chooses its defaults as on 16 cores. With
 * CONTAINER_BYTES it also sees that memory limit, which nothing enforces.
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'

const CORE_COUNT = 16
const LIMIT_FILE = /^\/sys\/fs\/cgroup\/.*memory\.(max|limit_in_bytes)$/

const limitBytes = Number(process.env['CONTAINER_BYTES'] ?? 0)
const { existsSync, readFileSync } = fs

os.availableParallelism = () => CORE_COUNT
process.constrainedMemory = () => limitBytes
Object.assign(fs, {
  existsSync: (path: string) => LIMIT_FILE.test(path) || existsSync(path),
  readFileSync(path: string, encoding?: BufferEncoding) {
    if (LIMIT_FILE.test(path)) return `${limitBytes || 'max'}\n`
    const content = encoding ? readFileSync(path, encoding) : readFileSync(path)
    if (path !== '/proc/self/status' || typeof content !== 'string') return content
    return content.replace(/(?<=Cpus_allowed_list:\t).*/, `0-${CORE_COUNT - 1}`)
  },
})
syncBuiltinESMExports()
