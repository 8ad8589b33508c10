// Node resolves, reads and links each module by itself. For the 500 modules of a broker that takes
// longer than the rest of its start, so threads, programs and imports start from bundles.
// The package ships no single modules, so every file that is loaded by its URL has to be listed.
import { readFile, rm } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path'
import { step } from './progress.mjs'

/** Sources with which threads start; each becomes one file. Paths here have no extension. */
const THREAD_SCRIPT =
  /^(workers\/[a-z]+|net\/grpc\/delivery|net\/broker\/network)\/[a-z]+-(worker|task)$/
const COMMAND_LINE_FOLDER = 'net/cli/bundle'
/** Sources that share chunks, which are loaded on first use, by the folder of their bundles. */
const GROUPS = {
  [COMMAND_LINE_FOLDER]: [
    'net/cli/command-line',
    'net/cli/shards/shard-main',
    'net/cli/bench/generator/generator-main',
    'net/cli/bench/host/page-cache',
  ],
  'net/web/bundle': [
    'net/web/web-worker',
    'net/console/console-routes',
    'net/metrics/metrics-routes',
    'net/metrics/shard-routes',
    'net/cli/health/probe-routes',
  ],
}
/**
 * What programs import, by the name of its bundle. All are in one build, so that a class or a
 * module's state exists once in a process that imports several of them.
 */
export const EXPORTS = {
  client: 'net/client/index',
  admin: 'net/client/admin/index',
  store: 'workers/index',
  broker: 'net/standalone/index',
}
const EXPORTS_FOLDER = 'net/bundle'
/** The parts of the command line whose start time counts. */
const PROGRAMS = {
  cli: 'net/cli/command-line',
  broker: 'net/broker/broker',
  store: 'workers/index',
  namesrv: 'net/namesrv/index',
  client: 'net/client/index',
  admin: 'net/cli/admin/run-admin',
  health: 'net/cli/health/run-health',
  probes: 'net/cli/health/probes',
  console: 'net/cli/console',
}

/** The chunks that the bundler makes before it splits the other modules by its own rules. */
function chunksOf(dist, folder) {
  if (folder === COMMAND_LINE_FOLDER) {
    // With a chunk for each combination of commands, a broker would load 200 files, and start a
    // quarter later. A module's imports have at least its own programs, and so their own chunks.
    const chunkOf = (programs) => (programs.length < 2 ? null : `of-${programs.join('-')}`)
    return [{ name: namerOf(dist, PROGRAMS, chunkOf), includeDependenciesRecursively: false }]
  }
  if (folder !== EXPORTS_FOLDER) return []
  // Loading a further file takes the library longer than parsing what it shares with the others.
  return Object.entries({ base: ['client', 'admin'], engine: ['broker'] }).map(
    ([chunk, others]) => {
      const isShared = (users) =>
        users.includes('store') && others.some((one) => users.includes(one))
      return { name: namerOf(dist, EXPORTS, (users) => (isShared(users) ? chunk : null)) }
    },
  )
}

/** Names a module's chunk. @param chunkOf gets the names of the `users` that load it at once */
function namerOf(dist, users, chunkOf) {
  let imports
  return (path, graph) => {
    imports ??= Object.entries(users).map(([user, source]) => {
      return { user, paths: staticImportsOf(join(dist, `${source}.js`), graph) }
    })
    return chunkOf(imports.filter(({ paths }) => paths.has(path)).map(({ user }) => user))
  }
}

function staticImportsOf(entry, graph) {
  const paths = new Set([entry])
  for (const path of paths) {
    for (const imported of graph.getModuleInfo(path)?.importedIds ?? []) paths.add(imported)
  }
  return paths
}

/** The entry points that {@link bundle} makes from these sources. */
export function bundlesOf(sources) {
  return plan(sources).flatMap(({ folder, entries }) =>
    entries.map(({ name }) => `${folder}/${name}`),
  )
}

/** Bundles the compiled threads, programs and exports. Packages stay outside. */
export async function bundle(root, sources) {
  const bundles = plan(sources)
  if (bundles.length === 0) return
  const dist = join(root, 'dist')
  const scriptOf = (...parts) => `${join(dist, ...parts)}.js`
  const bundleByModule = new Map(
    bundles.flatMap(({ folder, entries }) =>
      entries.map(({ source, name }) => [scriptOf(source), scriptOf(folder, name)]),
    ),
  )
  await step('bundling', async () => {
    // Imported here, since most commands find everything built.
    const { build } = await import('rolldown')
    for (const folder of [...Object.keys(GROUPS), EXPORTS_FOLDER]) {
      await rm(join(dist, folder), { recursive: true, force: true })
    }
    await Promise.all(bundles.map((one) => build(optionsOf(dist, one, bundleByModule))))
  })
}

function plan(sources) {
  const threads = sources
    .filter((source) => THREAD_SCRIPT.test(source))
    .map((source) => ({
      folder: dirname(source),
      entries: [{ source, name: `${basename(source)}.bundle` }],
    }))
  const present = (entries) => entries.filter(({ source }) => sources.includes(source))
  const groups = Object.entries(GROUPS).map(([folder, members]) => ({
    folder,
    entries: present(members.map((source) => ({ source, name: basename(source) }))),
  }))
  const exported = Object.entries(EXPORTS).map(([name, source]) => ({ source, name }))
  return [...threads, ...groups, { folder: EXPORTS_FOLDER, entries: present(exported) }].filter(
    ({ entries }) => entries.length > 0,
  )
}

function optionsOf(dist, { folder, entries }, bundleByModule) {
  const dir = join(dist, folder)
  return {
    input: Object.fromEntries(
      entries.map(({ source, name }) => [name, join(dist, `${source}.js`)]),
    ),
    // An absolute path of Windows begins with a letter, as the name of a package does.
    external: (id) => !id.startsWith('.') && !isAbsolute(id),
    platform: 'node',
    plugins: [
      compiledModules(dir, bundleByModule),
      oneByteText(),
      ...(folder === EXPORTS_FOLDER ? [plainBuiltins()] : []),
    ],
    ...(folder === COMMAND_LINE_FOLDER && { preserveEntrySignatures: 'allow-extension' }),
    checks: { pluginTimings: false },
    output: {
      dir,
      format: 'esm',
      chunkFileNames: '[name].js',
      minifyInternalExports: false,
      // Annotations tell an application's bundler which imports to leave alone.
      comments: { annotation: true, jsdoc: false, legal: false },
      codeSplitting: { groups: chunksOf(dist, folder) },
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
  }
}

/** V8 keeps the source of each file, at twice the size if any character is beyond Latin-1. */
function oneByteText() {
  const escaped = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  // Every line keeps its place, so the source map stays valid.
  return {
    name: 'one-byte-text',
    generateBundle(_, files) {
      for (const file of Object.values(files)) {
        if (file.type === 'chunk') file.code = file.code.replace(/[\u0100-\uffff]/g, escaped)
      }
    },
  }
}

/**
 * Takes Node's modules as they are. An import calls each of their getters, which loads further
 * modules and opens the standard streams. Jest has to see the import of `node:module`.
 */
function plainBuiltins() {
  const imports = /^import (?:\* as )?(\{.*\}|[\w$]+) from ("node:(?!module")[\w/]+");$/gm
  const declare = (_, names, module) =>
    `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule(${module});`
  // Every line keeps its place, so the source map stays valid.
  return {
    name: 'plain-builtins',
    renderChunk: (code) => ({ code: code.replace(imports, declare), map: null }),
  }
}

/**
 * Loads modules with their source maps. `import.meta.url` remains the URL of the module, and the
 * URL of an entry point becomes that of its bundle.
 */
function compiledModules(bundleFolder, bundleByModule) {
  const urls = /new URL\('([^']+\.js)', import\.meta\.url\)|import\.meta\.url/g
  const urlOf = (path) => {
    const fromBundle = `./${relative(bundleFolder, path).replaceAll(sep, '/')}`
    return `new URL(${JSON.stringify(fromBundle)}, import.meta.url)`
  }
  return {
    name: 'compiled-modules',
    async load(path) {
      const code = await readFile(path, 'utf8')
      return {
        code: code.replace(urls, (_, script) => {
          if (script === undefined) return `${urlOf(path)}.href`
          const module = join(dirname(path), script)
          return urlOf(bundleByModule.get(module) ?? module)
        }),
        map: code.includes('//# sourceMappingURL=') ? await readFile(`${path}.map`, 'utf8') : null,
      }
    },
  }
}
