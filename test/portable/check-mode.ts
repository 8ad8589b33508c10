/** Runs before each file of the lane, which would prove nothing in the native mode. */
import { createRequire } from 'node:module'
import { expect } from 'vitest'
import { fileAccess } from '../../engine/file/file-access.ts'

// oxlint-disable vitest/no-standalone-expect -- a failure here fails every file
expect(() => createRequire(import.meta.url).resolve('koffi')).toThrow('Cannot find module')
expect(fileAccess()).toBe('portable')
