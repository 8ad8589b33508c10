/** The rows from which the parser, the help, the completion and the reference page are made. */
import type { AdminClient } from '../../client/admin/index.ts'
import type { ClusterOptions } from '../cluster-options.ts'

/** Names that shells complete by asking the cluster, or files. */
export type CompletedNames = 'topics' | 'groups' | 'clusters' | 'brokers' | 'addresses' | 'files'

/** A kind of value that options take. */
export interface ValueKind<T> {
  /** Stands for the value in the help, such as `topic`. */
  readonly placeholder: string
  /** Values that shells offer. @default none */
  readonly completes?: CompletedNames | readonly string[]
  /** @throws {UsageError} that says what is allowed */
  read(text: string): T
}

/** An option with the names that it has in `mqadmin`. */
export interface AdminOption<T = unknown> {
  readonly short: string
  readonly long: string
  /** Another long name, in some subcommands of `mqadmin`. */
  readonly alias?: string
  /** A phrase that describes the value. */
  readonly about: string
  /** Undefined for an option without a value. */
  readonly kind: ValueKind<unknown> | undefined
  readonly isRequired: boolean
  /** Only for the type. */
  readonly type?: T
}

/** Options by the names that {@link Subcommand.ask} uses. */
export type OptionTable = Readonly<Record<string, AdminOption>>

/** The values of a table's options. */
export type OptionValues<O extends OptionTable> = {
  readonly [Name in keyof O]: O[Name] extends AdminOption<infer T> ? T : never
}

/** Environment of a running subcommand. */
export interface AdminContext {
  /** For clients of other kinds, such as producers. */
  readonly cluster: ClusterOptions
  /** Whether the output is JSON. It has everything that `mqadmin` writes to files. */
  readonly isJson: boolean
  /** Reports a failure that does not stop the command. Its exit code is 1 then. */
  readonly report: (error: unknown) => void
  /** Prints a line on standard error, once. */
  readonly warn: (text: string) => void
  /** Whether a failure has been reported. */
  readonly hasFailed: () => boolean
}

/** One subcommand of `agena admin`. */
export interface Subcommand<O extends OptionTable = OptionTable, V = unknown> {
  /** Its name in `mqadmin`. */
  readonly name: string
  /** A sentence. */
  readonly about: string
  readonly options: O
  /** Of each of these lists, exactly one option must be given. */
  readonly oneOf?: readonly (readonly (keyof O & string)[])[]
  /** Of each of these lists, at least one option must be given. */
  readonly someOf?: readonly (readonly (keyof O & string)[])[]
  /** The feature that it belongs to, if only brokers of Apache RocketMQ have it. */
  readonly javaFeature?: string
  /** Asks the servers. `--json` prints the value, and each value of a sequence. */
  ask(
    admin: AdminClient,
    options: OptionValues<O>,
    context: AdminContext,
  ): Promise<V> | AsyncIterable<V>
  /** The lines that `mqadmin` prints for a value. */
  text(value: V, options: OptionValues<O>): readonly string[]
}

/** Checks the types of a row. */
export function subcommand<const O extends OptionTable, V>(row: Subcommand<O, V>): Subcommand {
  return row as unknown as Subcommand
}

/** Subcommands that belong together. */
export interface Family {
  readonly title: string
  readonly subcommands: readonly Subcommand[]
}

/** An option that must be given. */
export function required<T>(
  short: string,
  long: string,
  about: string,
  kind: ValueKind<T>,
): AdminOption<T> {
  return { short, long, about, kind, isRequired: true }
}

/** An option that may be given. */
export function optional<T>(
  short: string,
  long: string,
  about: string,
  kind: ValueKind<T>,
): AdminOption<T | undefined> {
  return { short, long, about, kind, isRequired: false }
}

/** An option without a value. */
export function flag(short: string, long: string, about: string): AdminOption<boolean> {
  return { short, long, about, kind: undefined, isRequired: false }
}
