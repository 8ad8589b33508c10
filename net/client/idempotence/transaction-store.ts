/**
 * Store of the keys that are done, in the database that the listener works on, for
 * {@link idempotent}. The key and the work are committed together or not at all.
 */
export interface TransactionStore<Transaction> {
  /** Calls `work` in a new transaction. Commits when it resolves, and rolls back when it rejects.
   *  Rejects with the same error, and also when the commit fails. */
  transaction<Result>(work: (transaction: Transaction) => Promise<Result>): Promise<Result>
  /** Inserts a key into a table in which it is unique. Returns false when it is there already.
   *  Waits while another transaction that inserts the same key is undecided. */
  insert(transaction: Transaction, key: string): Promise<boolean>
  /** Whether a key is there. Only `legacyKeys` needs it.
   *  @default the key is inserted in a transaction that is rolled back */
  has?(transaction: Transaction, key: string): Promise<boolean>
}
