/**
 * A setup file of the test runner, which fails a test on any process warning. A test that expects
 * one mocks `process.emitWarning`.
 */
import { afterAll, afterEach } from 'vitest'
import { assertNoWarnings } from './process-warnings.ts'

afterEach(assertNoWarnings)
afterAll(assertNoWarnings)
