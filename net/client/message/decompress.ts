/** Decompresses received bodies. RocketMQ: `CompressorFactory`. */

import { promisify } from 'node:util'
import * as zlib from 'node:zlib'
import { unreachable } from '../../../engine/base/assert.ts'
import { describeError } from '../../../engine/base/errors.ts'
import { KIB, MIB } from '../../../engine/base/units.ts'
import { lz4ContentBound } from '../../../engine/format/lz4-frame.ts'
import { compressionOf } from '../../../engine/format/sys-flag.ts'
import { ClientError } from './client-error.ts'
import { importExternal } from './external-package.ts'
import { decompressZstd } from './zstd.ts'

/** Inflating a smaller body on the event loop costs less than handing it to another thread. */
const INLINE_BYTES_MAX = 32 * KIB
/** A result that fits into one chunk keeps all of it in memory, 16 KiB by default. */
const INLINE_CHUNK_BYTES = 4 * KIB
/** Largest decompressed body. A few compressed bytes can claim to hold gigabytes. */
const BODY_BYTES_MAX = 256 * MIB

const inflateAsync = promisify(zlib.inflate) as (
  body: Buffer,
  options: zlib.ZlibOptions,
) => Promise<Buffer>

/**
 * Decompresses `body` as `sysFlag` says; returns `body` itself when it is not compressed.
 * @throws {ClientError} `CLIENT_BODY_UNREADABLE`, `CLIENT_PACKAGE_MISSING`
 */
export async function decompress(
  body: Buffer,
  sysFlag: number,
  bytesMax = BODY_BYTES_MAX,
): Promise<Buffer> {
  const compression = compressionOf(sysFlag)
  try {
    switch (compression) {
      case 'none':
        return body
      case 'zlib':
        return await inflate(body, bytesMax)
      case 'lz4':
        return await decompressLz4(body, bytesMax)
      case 'zstd':
        return await decompressZstd(body, bytesMax)
      case 'unknown':
        throw new ClientError('CLIENT_BODY_UNREADABLE', `unknown compression, flags ${sysFlag}`)
      default:
        return unreachable(compression)
    }
  } catch (error) {
    if (error instanceof ClientError) throw error
    const message = `${compression} body cannot be read: ${describeError(error)}`
    throw new ClientError('CLIENT_BODY_UNREADABLE', message, { cause: error })
  }
}

async function inflate(body: Buffer, maxOutputLength: number): Promise<Buffer> {
  if (body.length > INLINE_BYTES_MAX) return inflateAsync(body, { maxOutputLength })
  return zlib.inflateSync(body, { maxOutputLength, chunkSize: INLINE_CHUNK_BYTES })
}

/** Loads the native module on first use. */
async function decompressLz4(body: Buffer, bytesMax: number): Promise<Buffer> {
  // The library has no limit of its own.
  const bound = lz4ContentBound(body)
  if (bound === undefined) throw new Error('it is not a whole frame')
  if (bound > bytesMax) {
    throw new Error(`it may hold ${bound} bytes, at most ${bytesMax} are allowed`)
  }
  const { decompressFrame } = await importExternal('lz4-napi')
  return decompressFrame(body)
}
