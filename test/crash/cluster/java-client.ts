import { afterAll, beforeAll } from 'vitest'
import { missingJavaTools } from '../../../scripts/java/java-toolchain.ts'
import { temporaryFolder } from '../../helpers/temporary-folder.ts'
import { JavaToolbox } from '../../interop/java-toolbox.ts'

/** Maven may have to fetch Apache RocketMQ. */
export const JAVA_START_TIMEOUT_MS = 780_000

const missing = await missingJavaTools()
/** Reason to do without Java's consumer, or an empty text. */
export const JAVA_MISSING = missing.length === 0 ? '' : ` (no ${missing.join(', ')} here)`

/** Starts one JVM for the tests of a suite, if this machine has Java. */
export function useJava(): () => JavaToolbox | undefined {
  let java: JavaToolbox | undefined
  if (JAVA_MISSING === '') {
    let folder: Disposable | undefined
    beforeAll(async () => {
      const scratch = temporaryFolder('cluster-java')
      folder = scratch
      java = await JavaToolbox.start(scratch.path)
    }, JAVA_START_TIMEOUT_MS)
    afterAll(async () => {
      await java?.[Symbol.asyncDispose]()
      folder?.[Symbol.dispose]()
    })
  }
  return () => java
}
