/** Follows one store after the other with a reader, and reports its contents on request. */
import process from 'node:process'
import { systemErrorCode } from '../../../engine/base/errors.ts'
import { type LogReader, openReader } from '../../../workers/index.ts'
import { contentsOf } from './contents.ts'

let open: { readonly root: string; readonly reader: LogReader } | undefined

async function read(root: string) {
  if (open?.root !== root) {
    await open?.reader.close()
    open = { root, reader: await openReader(root) }
  }
  try {
    return await contentsOf(open.reader)
  } catch (error) {
    if (systemErrorCode(error) === 'STORE_GENERATION_CHANGED') open = { ...open, root: '' }
    throw error
  }
}

process.on('message', (root: string) => {
  read(root).then(
    (contents) => process.send!({ contents }),
    (error: unknown) => process.send!({ error, code: systemErrorCode(error) }),
  )
})
