import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../scripts/java/free-ports.ts'
import { findProgram, ServerProgram } from './server-program.ts'

export const PROMETHEUS = findProgram('prometheus')

export interface Prometheus extends AsyncDisposable {
  /** The labels of each series in the result. */
  query(expression: string): Promise<Record<string, string>[]>
}

interface QueryResponse {
  readonly data: { readonly result: readonly { readonly metric: Record<string, string> }[] }
}

/** Scrapes the targets and evaluates the rules every second. */
export async function startPrometheus(
  folder: string,
  rules: string,
  targets: readonly string[],
): Promise<Prometheus> {
  const address = `127.0.0.1:${await freePort()}`
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'agena', static_configs: [{ targets }] }],
  }
  writeFileSync(join(folder, 'rules.yml'), rules)
  writeFileSync(join(folder, 'prometheus.yml'), JSON.stringify(config))
  const words = [
    '--config.file=prometheus.yml',
    '--storage.tsdb.path=series',
    `--web.listen-address=${address}`,
  ]
  const ready = /Server is ready to receive web requests/
  const program = await ServerProgram.start(PROMETHEUS!, words, {
    cwd: folder,
    ready,
    signal: 'SIGTERM',
  })
  return {
    query: async (query) => {
      const response = await fetch(
        `http://${address}/api/v1/query?query=${encodeURIComponent(query)}`,
      )
      const { data } = (await response.json()) as QueryResponse
      return data.result.map(({ metric }) => metric)
    },
    [Symbol.asyncDispose]: () => program[Symbol.asyncDispose](),
  }
}
