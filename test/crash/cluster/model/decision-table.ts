import type { Findings } from './findings.ts'

/** The value of an entry that does not exist. */
export const ABSENT = 'absent'

/** Model of a table of decisions. After a request without a response, an entry has two values. */
export class DecisionTable {
  readonly #rule: string
  readonly #findings: Findings
  readonly #values = new Map<string, ReadonlySet<string>>()

  constructor(rule: string, findings: Findings) {
    this.#rule = rule
    this.#findings = findings
  }

  /** The value of an entry, or undefined if it has several. */
  certain(key: string): string | undefined {
    const [value, other] = this.#possible(key)
    return other === undefined ? value : undefined
  }

  write(key: string, value: string, isAcknowledged: boolean): void {
    this.#values.set(key, new Set(isAcknowledged ? [value] : [...this.#possible(key), value]))
  }

  /** Compares the entries that were ever written with those of a master. */
  check(masterName: string, found: Readonly<Record<string, string>>): void {
    for (const [key, values] of this.#values) {
      const value = found[key] ?? ABSENT
      if (values.has(value)) continue
      const expected = [...values].join(' or ')
      this.#findings.add(this.#rule, `${key} is ${value} on ${masterName}, expected ${expected}`)
    }
  }

  #possible(key: string): ReadonlySet<string> {
    return this.#values.get(key) ?? new Set([ABSENT])
  }
}
