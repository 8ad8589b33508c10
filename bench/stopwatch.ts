/** Measures the time since its creation, and the CPU time of all threads of this process. */
export class Stopwatch {
  readonly #startMs = performance.now()
  readonly #cpu = process.cpuUsage()

  get wallMs(): number {
    return performance.now() - this.#startMs
  }

  get cpuMs(): number {
    const { user, system } = process.cpuUsage(this.#cpu)
    return (user + system) / 1000
  }

  rateOf(count: number): { ratePerSecond: number; cpuUs: number } {
    return { ratePerSecond: (1000 * count) / this.wallMs, cpuUs: (1000 * this.cpuMs) / count }
  }
}
