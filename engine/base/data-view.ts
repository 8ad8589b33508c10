/** A view of the same bytes as `buffer`. */
export function dataViewOf(buffer: Buffer): DataView {
  return new DataView(buffer.buffer, buffer.byteOffset, buffer.length)
}

let latest: { readonly buffer: Buffer; readonly view: DataView } | undefined

/** Keeps the last view: one buffer has many records, and a view takes as long as checking one. */
export function cachedViewOf(buffer: Buffer): DataView {
  if (latest?.buffer !== buffer) latest = { buffer, view: dataViewOf(buffer) }
  return latest.view
}

/** Lets the garbage collector have the buffer of {@link cachedViewOf}. */
export function dropCachedView(): void {
  latest = undefined
}
