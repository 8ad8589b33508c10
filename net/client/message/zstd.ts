/**
 * Zstandard by node:zlib, which has it from Node 22.15 on. Older versions load a WebAssembly build
 * of the same library on first use, which works on the event loop.
 */

import * as zlib from 'node:zlib'
import { zstdContentBound } from '../../../engine/format/zstd-frame.ts'
import { importExternal } from './external-package.ts'

/** Parts of node:zlib that the types of Node 20 lack. */
interface ZstdOfNode {
  zstdCompress(body: Buffer, options: object, done: Done): void
  zstdDecompress(body: Buffer, options: object, done: Done): void
  readonly constants: { readonly ZSTD_c_compressionLevel: number }
}

type Done = (error: Error | null, result: Buffer) => void
type ZstdOfWasm = typeof import('@bokuweb/zstd-wasm')

const node = 'zstdCompress' in zlib ? (zlib as unknown as ZstdOfNode) : undefined
let loading: Promise<ZstdOfWasm> | undefined

/** Compresses `body` into one frame. */
export async function compressZstd(body: Buffer, level: number): Promise<Buffer> {
  if (node === undefined) return compressByWasm(body, level)
  const levels = { [node.constants.ZSTD_c_compressionLevel]: level }
  return new Promise((resolve, reject) => {
    node.zstdCompress(body, { params: levels }, settle(resolve, reject))
  })
}

/** Decompresses one frame. Throws when the result has more than `bytesMax` bytes. */
export async function decompressZstd(body: Buffer, bytesMax: number): Promise<Buffer> {
  if (node === undefined) return decompressByWasm(body, bytesMax)
  return new Promise((resolve, reject) => {
    // A result that fits into one chunk keeps all of it in memory.
    const chunkSize = Math.max(4_096, body.length)
    node.zstdDecompress(body, { maxOutputLength: bytesMax, chunkSize }, settle(resolve, reject))
  })
}

/** {@link compressZstd} by WebAssembly, whatever the version of Node. */
export async function compressByWasm(body: Buffer, level: number): Promise<Buffer> {
  const { compress } = await loadWasm()
  return toBuffer(compress(body, level))
}

/** {@link decompressZstd} by WebAssembly, whatever the version of Node. */
export async function decompressByWasm(body: Buffer, bytesMax: number): Promise<Buffer> {
  // The library allocates the size that a frame claims. Its blocks show how much they can fill.
  const bound = zstdContentBound(body)
  if (bound === undefined) throw new Error('it is not one whole frame')
  if (bound > bytesMax)
    throw new Error(`it may hold ${bound} bytes, at most ${bytesMax} are allowed`)
  const { decompress } = await loadWasm()
  return toBuffer(decompress(body, { defaultHeapSize: bound }))
}

async function loadWasm(): Promise<ZstdOfWasm> {
  loading ??= importExternal('@bokuweb/zstd-wasm', (wasm) => wasm.init()).catch((error) => {
    loading = undefined
    throw error
  })
  return loading
}

function toBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

function settle(resolve: (result: Buffer) => void, reject: (error: Error) => void): Done {
  return (error, result) => {
    if (error === null) resolve(result)
    else reject(error)
  }
}
