import { existsSync, readFileSync } from 'node:fs'
import { SourceMap, type SourceMapPayload } from 'node:module'
import { relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../scripts/package-root.ts'
import type { Frame } from './thread-profile.ts'

/** Threads by the script that they start with, such as `reput-worker.bundle.js`. */
const THREAD_SCRIPT = /([a-z-]+)-(?:worker|task)(?:\.bundle)?\.js$/
/** Agena's own rooms in the compiled folder. */
const OWN = /\/dist\/(?:engine|workers|net)\//
const PACKAGE_ROOT = /^.*\/(?=(?:dist|node_modules)\/)/
const BUNDLE = /^file:.*(?:\/bundle\/[^/]+|\.bundle)\.js$/
/** Functions in a bundle are shown by their line only, which has one source. */
const LINE_END = 2 ** 30

const sourceMaps = new Map<string, SourceMap | undefined>()

/** A function of JavaScript. @param line from 1 */
export function scriptFrame(name: string, url: string, line: number): Frame {
  const place =
    url === '' ? '' : (sourceOf(url, line) ?? `${url.replace(PACKAGE_ROOT, '')}:${line}`)
  return { name: name || '(anonymous)', place, kind: OWN.test(url) ? 'agena' : 'script' }
}

/** The name of the thread that starts with this script: `reput`, `flush`. */
export function threadNameOf(url: string): string | undefined {
  return THREAD_SCRIPT.exec(url)?.[1]
}

/** The source of a line of a bundle, whose own name says little about a function. */
function sourceOf(url: string, line: number): string | undefined {
  if (!BUNDLE.test(url)) return undefined
  if (!sourceMaps.has(url)) sourceMaps.set(url, readSourceMap(new URL(`${url}.map`)))
  const entry = sourceMaps.get(url)?.findEntry(line - 1, LINE_END)
  if (entry === undefined || !('originalSource' in entry)) return undefined
  const path = fileURLToPath(new URL(entry.originalSource, url))
  return `${relative(packageRoot, path)}:${entry.originalLine + 1}`
}

function readSourceMap(file: URL): SourceMap | undefined {
  if (!existsSync(file)) return undefined
  return new SourceMap(JSON.parse(readFileSync(file, 'utf8')) as SourceMapPayload)
}
