/** The version of package.json, which a program that bundles Agena cannot read. */
export const AGENA_VERSION = '0.6.0'
