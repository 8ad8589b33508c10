import { describeError, systemErrorCode } from '../../../engine/base/errors.ts'
import { ClientError } from './client-error.ts'

/** Packages that a bundle cannot contain: they load native code, files or CommonJS built-ins. */
interface ExternalPackages {
  readonly 'lz4-napi': typeof import('lz4-napi')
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
    const message = systemErrorCode(cause)?.endsWith('MODULE_NOT_FOUND')
      ? `the package ${name} is not part of a bundle: install it next to the bundle`
      : `the package ${name} cannot be loaded: ${describeError(cause)}`
    throw new ClientError('CLIENT_PACKAGE_MISSING', message, { cause })
  }
}

/** Whether a body is unreadable only in this process, so that its message must not be skipped. */
export function lacksPackage(failure: ClientError | undefined): failure is ClientError {
  return failure?.code === 'CLIENT_PACKAGE_MISSING'
}
