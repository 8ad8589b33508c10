/** Failures of the messaging service are a `Status` inside a successful gRPC response. */

/** The values of `apache.rocketmq.v2.Code` that the service uses. */
export const Code = {
  OK: 20000,
  MULTIPLE_RESULTS: 30000,
  BAD_REQUEST: 40000,
  ILLEGAL_TOPIC: 40002,
  ILLEGAL_CONSUMER_GROUP: 40003,
  ILLEGAL_MESSAGE_TAG: 40004,
  ILLEGAL_MESSAGE_KEY: 40005,
  ILLEGAL_MESSAGE_GROUP: 40006,
  ILLEGAL_MESSAGE_PROPERTY_KEY: 40007,
  INVALID_TRANSACTION_ID: 40008,
  ILLEGAL_MESSAGE_ID: 40009,
  ILLEGAL_FILTER_EXPRESSION: 40010,
  ILLEGAL_INVISIBLE_TIME: 40011,
  ILLEGAL_DELIVERY_TIME: 40012,
  INVALID_RECEIPT_HANDLE: 40013,
  MESSAGE_PROPERTY_CONFLICT_WITH_TYPE: 40014,
  UNRECOGNIZED_CLIENT_TYPE: 40015,
  MESSAGE_CORRUPTED: 40016,
  CLIENT_ID_REQUIRED: 40017,
  ILLEGAL_LITE_TOPIC: 40020,
  UNAUTHORIZED: 40100,
  FORBIDDEN: 40300,
  MESSAGE_NOT_FOUND: 40401,
  TOPIC_NOT_FOUND: 40402,
  CONSUMER_GROUP_NOT_FOUND: 40403,
  MESSAGE_BODY_TOO_LARGE: 41301,
  MESSAGE_BODY_EMPTY: 41302,
  TOO_MANY_REQUESTS: 42900,
  LITE_TOPIC_QUOTA_EXCEEDED: 42901,
  LITE_SUBSCRIPTION_QUOTA_EXCEEDED: 42902,
  MESSAGE_PROPERTIES_TOO_LARGE: 43101,
  INTERNAL_SERVER_ERROR: 50001,
  HA_NOT_AVAILABLE: 50002,
  MASTER_PERSISTENCE_TIMEOUT: 50401,
  SLAVE_PERSISTENCE_TIMEOUT: 50402,
  NOT_IMPLEMENTED: 50100,
  UNSUPPORTED: 50500,
  VERIFY_FIFO_MESSAGE_UNSUPPORTED: 50502,
} as const
export type Code = (typeof Code)[keyof typeof Code]

export interface Status {
  readonly code: Code
  readonly message: string
}

export const OK: Status = Object.freeze({ code: Code.OK, message: 'OK' })

/** Rejects a call with a status. */
export class StatusError extends Error {
  override readonly name = 'StatusError'
  readonly status: Status

  constructor(code: Code, message: string) {
    super(message)
    this.status = { code, message }
  }
}

/** The status of a response that has one for each of its entries. */
export function overallStatus(entries: readonly { readonly status: Status }[]): Status {
  const { status = OK } = entries[0] ?? {}
  const isUniform = entries.every((entry) => entry.status.code === status.code)
  return isUniform ? status : { code: Code.MULTIPLE_RESULTS, message: 'see the entries' }
}

export function liteUnsupported(): StatusError {
  return new StatusError(Code.UNSUPPORTED, 'lite topics need the broker setting enableLmq=true')
}
