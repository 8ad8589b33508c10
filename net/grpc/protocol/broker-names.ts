/** The broker names in the texts that clients only hand back. Such names contain no blanks. */

/** See `broker/grpc/receipt-handle.ts`. */
export const RECEIPT_NUMBERS = /^[0-3] \d{1,9} \d{1,15} \d{1,15} /
const RECEIPT_NAME_INDEX = 4

/** Empty for a text that is no receipt handle. */
export function brokerOfReceipt(handle: string, ownName: string): string {
  let at = 0
  for (let index = 0; index < RECEIPT_NAME_INDEX; index += 1) at = handle.indexOf(' ', at) + 1
  // Most acknowledgements need no new string.
  if (handle.length - at === ownName.length && handle.endsWith(ownName)) return ownName
  if (!RECEIPT_NUMBERS.test(handle)) return ''
  const end = handle.indexOf(' ', at)
  return handle.slice(at, end < 0 ? handle.length : end)
}

/** @param offsetId the offset message id of the half message */
export function transactionIdOf(offsetId: string, brokerName: string): string {
  return `${offsetId}@${brokerName}`
}

/** Both are empty for a text that is no transaction id. */
export function parseTransactionId(id: string): { offsetId: string; brokerName: string } {
  const at = id.indexOf('@')
  if (at < 0) return { offsetId: '', brokerName: '' }
  return { offsetId: id.slice(0, at), brokerName: id.slice(at + 1) }
}
