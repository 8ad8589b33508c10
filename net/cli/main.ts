#!/usr/bin/env node
import type * as CommandLine from './command-line.ts'

/** The build bundles `command-line.ts` with all that it imports, which loads much faster. */
const BUNDLE = './bundle/command-line.js'

const { runCommandLine } = (await import(BUNDLE)) as typeof CommandLine
await runCommandLine(process.argv)
