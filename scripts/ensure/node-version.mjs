import { EnsureError } from './ensure-error.mjs'

/** The oldest supported Node, as in `engines` of package.json. */
const OLDEST_MAJOR = 26

/** Throws when `version`, as in `process.versions.node`, is older. */
export function checkNodeVersion(version) {
  if (Number.parseInt(version, 10) >= OLDEST_MAJOR) return
  throw new EnsureError(`needs Node ${OLDEST_MAJOR} or newer, this is ${version}`)
}
