import { fileAccess } from '../../engine/file/file-access.ts'

/**
 * Whether the tests run in the portable mode, as with `AGENA_FILE_ACCESS=portable`. Those of
 * mappings and of Linux's own system calls are then skipped.
 */
export const isPortableRun = fileAccess() === 'portable'
