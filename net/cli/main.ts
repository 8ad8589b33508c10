#!/usr/bin/env node
import type * as CommandLine from './command-line.ts'

/** The build bundles `command-line.ts` with all that it imports, which loads much faster. */
const BUNDLE = './bundle/command-line.js'

// An older Node would fail later, with a store already open.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(`agena: needs Node 26 or newer, this is ${process.versions.node}\n`)
  process.exit(1)
}

const { runCommandLine } = (await import(BUNDLE)) as typeof CommandLine
await runCommandLine(process.argv)
