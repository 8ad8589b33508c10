// Node resolves, reads and links each module by itself. For the 500 modules of a broker that takes
// longer than the rest of its start, so threads and programs start from bundles.
import { readFile } from 'node:fs/promises'
import { basename, join, relative } from 'node:path'

/** Sources with which threads start. Paths here have no extension. */
const THREAD_SCRIPT = /^workers\/[a-z]+-(worker|task)$/
/** Sources with which processes start. They share chunks, which are loaded on first use. */
const PROGRAMS = ['net/cli/command-line', 'net/cli/shards/shard-main']
const PROGRAM_FOLDER = 'net/cli/bundle'

/** The entry points that {@link bundle} makes from these sources. */
export function bundlesOf(sources) {
  return plan(sources).flatMap(({ folder, entries }) =>
    entries.map(({ name }) => `${folder}/${name}`),
  )
}

/** Bundles the compiled threads and programs. Packages stay outside. */
export async function bundle(root, sources) {
  const bundles = plan(sources)
  if (bundles.length === 0) return
  // Imported here, since most commands find everything built.
  const { build } = await import('rolldown')
  await Promise.all(bundles.map((one) => build(optionsOf(join(root, 'dist'), one))))
}

function plan(sources) {
  const threads = sources
    .filter((source) => THREAD_SCRIPT.test(source))
    .map((source) => ({
      folder: 'workers',
      entries: [{ source, name: `${basename(source)}.bundle` }],
    }))
  const entries = PROGRAMS.filter((source) => sources.includes(source)).map((source) => ({
    source,
    name: basename(source),
  }))
  return entries.length === 0 ? threads : [...threads, { folder: PROGRAM_FOLDER, entries }]
}

function optionsOf(dist, { folder, entries }) {
  const dir = join(dist, folder)
  return {
    input: Object.fromEntries(
      entries.map(({ source, name }) => [name, join(dist, `${source}.js`)]),
    ),
    external: /^[^./]/,
    platform: 'node',
    plugins: [compiledModules(dir)],
    checks: { pluginTimings: false },
    output: {
      dir,
      format: 'esm',
      chunkFileNames: '[name].js',
      minifyInternalExports: false,
      comments: false,
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
  }
}

/** Loads modules with their source maps. `import.meta.url` remains the URL of the module. */
function compiledModules(bundleFolder) {
  return {
    name: 'compiled-modules',
    async load(path) {
      const code = await readFile(path, 'utf8')
      const ownPath = JSON.stringify(`./${relative(bundleFolder, path)}`)
      return {
        code: code.replaceAll('import.meta.url', `new URL(${ownPath}, import.meta.url).href`),
        map: code.includes('//# sourceMappingURL=') ? await readFile(`${path}.map`, 'utf8') : null,
      }
    },
  }
}
