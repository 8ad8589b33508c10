/** Zstandard by node:zlib, in Node's thread pool. */

import { promisify } from 'node:util'
import { constants, zstdCompress, zstdDecompress } from 'node:zlib'

/** Compresses `body` into one frame. */
export function compressZstd(body: Buffer, level: number): Promise<Buffer> {
  return promisify(zstdCompress)(body, { params: { [constants.ZSTD_c_compressionLevel]: level } })
}

/** Decompresses one frame. Throws when the result has more than `bytesMax` bytes. */
export function decompressZstd(body: Buffer, bytesMax: number): Promise<Buffer> {
  // A result that fits into one chunk keeps all of it in memory.
  const chunkSize = Math.max(4_096, body.length)
  return promisify(zstdDecompress)(body, { maxOutputLength: bytesMax, chunkSize })
}
