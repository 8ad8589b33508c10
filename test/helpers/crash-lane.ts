/** Whether the crash tests or the interop tests run with `--long`. */
export const isLong = process.env['AGENA_LONG'] === '1'
