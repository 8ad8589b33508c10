import { systemErrorCode } from '../../../engine/base/errors.ts'
import { ClientError } from './client-error.ts'

/** Packages that a bundle cannot contain: they load native code, files or CommonJS built-ins. */
interface ExternalPackages {
  readonly 'lz4-napi': typeof import('lz4-napi')
  readonly '@bokuweb/zstd-wasm': typeof import('@bokuweb/zstd-wasm')
  readonly yaml: typeof import('yaml')
}

/**
 * Loads a package on first use. Bundlers do not follow an import of a variable, so an application
 * that does not use the package is bundled without it.
 * @throws {ClientError} `CLIENT_PACKAGE_MISSING`
 */
export async function importExternal<Name extends keyof ExternalPackages>(
  name: Name,
): Promise<ExternalPackages[Name]> {
  try {
    return await import(/* webpackIgnore: true */ /* @vite-ignore */ name)
  } catch (cause) {
    if (systemErrorCode(cause)?.endsWith('MODULE_NOT_FOUND') !== true) throw cause
    const message = `the package ${name} is not part of a bundle: install it next to the bundle`
    throw new ClientError('CLIENT_PACKAGE_MISSING', message, { cause })
  }
}
