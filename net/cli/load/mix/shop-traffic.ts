/**
 * What the services of an online shop send: the tables from which the realistic mix is drawn. An
 * average message has a tag, one key and three properties of the application.
 */
import type { Draws, Weighted } from './draws.ts'

/** A producer, with the topic that it sends to. */
export interface Stream {
  /** Follows the name of the first topic. */
  readonly topicSuffix: string
  readonly producerGroup: string
  /** Undefined stands for a message without a tag. */
  readonly tags: readonly Weighted<string | undefined>[]
}

type Draw = (draws: Draws) => string

/** Every stream has the tag TagA, which `bench consume --tags` can ask for. */
export const STREAMS: readonly Weighted<Stream>[] = [
  [
    50,
    {
      topicSuffix: '',
      producerGroup: 'agena_bench_producer',
      tags: [
        [30, 'ORDER_CREATED'],
        [25, 'paid'],
        [20, 'TagA'],
        [10, 'ORDER_CANCELLED_BY_TIMEOUT'],
        [10, '已发货'],
        [5, undefined],
      ],
    },
  ],
  [
    25,
    {
      topicSuffix: '-payments',
      producerGroup: 'agena_bench_payment_gateway',
      tags: [
        [60, 'PaymentSucceeded'],
        [20, 'TagA'],
        [15, 'Refund'],
        [5, '支付失败'],
      ],
    },
  ],
  [
    15,
    {
      topicSuffix: '_inventory_changed',
      producerGroup: 'agena_bench_wms',
      tags: [
        [40, 'stock.reserved'],
        [40, undefined],
        [20, 'TagA'],
      ],
    },
  ],
  [
    10,
    {
      topicSuffix: '-sms',
      producerGroup: 'agena_bench_producer',
      tags: [
        [50, 'otp'],
        [30, 'marketing'],
        [20, 'TagA'],
      ],
    },
  ],
]

/** Number of keys of a message: 1 on average. */
export const KEY_COUNTS: readonly Weighted<number>[] = [15, 73, 9, 3].map(withIndex)

/** Number of the application's properties in a message: 3 on average. */
export const PROPERTY_COUNTS: readonly Weighted<number>[] = [
  13, 16, 19, 16, 13, 9, 6, 3, 2, 2, 1,
].map(withIndex)

/** The start of a key. Each send appends a serial number of nine digits. */
export const KEY_PREFIXES: readonly Weighted<Draw>[] = [
  // A 64-bit id, an order number with its date, and a UUID.
  [30, (draws) => `1${draws.digits(9)}`],
  [25, (draws) => `SO2026${draws.between(10, 12)}${draws.between(10, 28)}${draws.digits(2)}`],
  [20, (draws) => uuid(draws).slice(0, -9)],
  [12, (draws) => `user:${draws.digits(draws.between(3, 8))}:`],
  [8, (draws) => draws.digits(draws.between(1, 3))],
  [5, (draws) => `订单${draws.digits(4)}`],
]

export const CITIES = ['杭州市', '上海市浦东新区', '北京', '乌鲁木齐市', 'München', 'São Paulo']
export const PRODUCTS = [
  '无线蓝牙耳机',
  '有机绿茶 250g',
  'USB-C cable, 2 m',
  'Running shoes',
  'Desk lamp',
]

/** Names of properties, with their values. Tracing agents and frameworks set the first six. */
export const PROPERTIES: readonly Weighted<readonly [name: string, value: Draw]>[] = [
  [16, ['traceparent', (draws) => `00-${draws.hex(32)}-${draws.hex(16)}-01`]],
  [3, ['baggage', (draws) => `session=${draws.hex(draws.between(8, 24))},canary=false`]],
  [2, ['sw8', skyWalkingContext]],
  [8, ['contentType', oneOf('application/json', 'text/plain;charset=UTF-8')]],
  [6, ['id', uuid]],
  [6, ['timestamp', (draws) => `179${draws.digits(10)}`]],
  [10, ['tenantId', (draws) => draws.digits(draws.between(1, 6))]],
  [8, ['userId', (draws) => draws.digits(draws.between(5, 19))]],
  [7, ['region', oneOf('cn-hangzhou', 'eu-west-1', 'ap-southeast-1', 'us')]],
  [7, ['channel', oneOf('app', 'web', 'mini_program', 'open-api')]],
  [5, ['v', oneOf('1', '2', '2.1.0')]],
  [5, ['x-source-host', (draws) => `order-service-${draws.hex(9)}-${draws.hex(5)}`]],
  [4, ['amount', (draws) => `${draws.digits(draws.between(1, 4))}.${draws.digits(2)}`]],
  [5, ['city', oneOf(...CITIES)]],
  [
    3,
    [
      'remark',
      oneOf('请尽快发货', '放在门口，不要敲门，谢谢', '生日礼物 🎁', 'Leave at the front desk'),
    ],
  ],
  [5, ['ext', extension]],
]

function withIndex(weight: number, index: number): Weighted<number> {
  return [weight, index]
}

function oneOf(...values: readonly string[]): Draw {
  return (draws) => draws.pick(values)
}

function uuid(draws: Draws): string {
  return [8, 4, 4, 4, 12].map((count) => draws.hex(count)).join('-')
}

/** The trace context of Apache SkyWalking: ids and names in Base64. */
function skyWalkingContext(draws: Draws): string {
  const id = (): string => base64(`${draws.hex(32)}.${draws.digits(2)}.${draws.digits(17)}`)
  const names = [
    'order-service',
    `${draws.hex(12)}@10.0.3.${draws.digits(2)}`,
    'POST:/orders',
    'mq',
  ]
  return ['1', id(), id(), draws.between(0, 9), ...names.map(base64)].join('-')
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}

/** JSON text, whose quotes are escaped in a JSON header. */
function extension(draws: Draws): string {
  const coupon = draws.fraction() < 0.5 ? undefined : `SAVE${draws.digits(2)}`
  return JSON.stringify({ sku: draws.digits(draws.between(4, 9)), coupon, gift: false })
}
