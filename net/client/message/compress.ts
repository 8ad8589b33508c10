/** Compresses bodies to send. RocketMQ: `CompressionType`, `CompressorFactory`. */

import { promisify } from 'node:util'
import { deflate } from 'node:zlib'
import {
  COMPRESSED_FLAG,
  COMPRESSION_LZ4_TYPE,
  COMPRESSION_ZLIB_TYPE,
  COMPRESSION_ZSTD_TYPE,
} from '../../../engine/format/sys-flag.ts'
import { importExternal } from './external-package.ts'
import { compressZstd } from './zstd.ts'

/** Compression of bodies. RocketMQ 5.x reads all three, 4.x only `zlib`. */
export type CompressType = 'zlib' | 'lz4' | 'zstd'

/** Options of {@link compressBody}, as a producer has them. */
export interface CompressOptions {
  readonly compressFromBytes: number
  readonly compressType: CompressType
  readonly compressLevel: number
}

/** A body as it is sent. */
export interface CompressedBody {
  readonly body: Buffer
  /** The bits that name the compression; 0 without one. */
  readonly sysFlag: number
}

interface Algorithm {
  readonly flags: number
  readonly levelMax: number
  readonly compress: (body: Buffer, level: number) => Promise<Buffer>
}

const deflateAsync = promisify(deflate) as (
  body: Buffer,
  options: { readonly level: number },
) => Promise<Buffer>

export const COMPRESS_ALGORITHMS: Readonly<Record<CompressType, Algorithm>> = Object.freeze({
  zlib: {
    flags: COMPRESSED_FLAG | COMPRESSION_ZLIB_TYPE,
    levelMax: 9,
    compress: (body: Buffer, level: number) => deflateAsync(body, { level }),
  },
  lz4: {
    flags: COMPRESSED_FLAG | COMPRESSION_LZ4_TYPE,
    // LZ4 has no levels and ignores those of the other types.
    levelMax: 22,
    compress: compressLz4,
  },
  zstd: {
    flags: COMPRESSED_FLAG | COMPRESSION_ZSTD_TYPE,
    levelMax: 22,
    compress: compressZstd,
  },
})

/** Whether a body is large enough to be compressed. */
export function needsCompression(body: Buffer, { compressFromBytes }: CompressOptions): boolean {
  return body.length >= compressFromBytes
}

/** Compresses a large body off the event loop, unless that makes it larger. */
export async function compressBody(
  body: Buffer,
  options: CompressOptions,
): Promise<CompressedBody> {
  if (!needsCompression(body, options)) return { body, sysFlag: 0 }
  const { compress, flags } = COMPRESS_ALGORITHMS[options.compressType]
  const compressed = await compress(body, options.compressLevel)
  return compressed.length < body.length
    ? { body: compressed, sysFlag: flags }
    : { body, sysFlag: 0 }
}

/** Loads the native module on first use. It writes independent blocks, the only ones that Java's
 *  `LZ4FrameInputStream` reads. */
async function compressLz4(body: Buffer): Promise<Buffer> {
  const { compressFrame } = await importExternal('lz4-napi')
  return compressFrame(body)
}
