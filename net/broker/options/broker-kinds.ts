/** Kinds of settings that only a broker has. */
import { parseAdvertisedAddress } from '../../protocol/advertised-address.ts'
import { parseAdvertisedGrpcAddress } from '../../protocol/grpc-port.ts'
import { isAddress } from '../../remoting/address.ts'
import { isAddressServer } from '../../remoting/address-server.ts'
import {
  anyCase,
  choice,
  flag,
  type Kind,
  listOf,
  name,
  oneOf,
  readList,
  text,
  textOf,
  wholeNumber,
} from '../../settings/kinds.ts'

export const names = listOf('names separated by ;', (item) => name.accepts(item))

/** A host name or address. An IPv6 address may be in brackets. */
export const host: Kind<string> = {
  ...textOf("a host's name or address", (one) => /^[\w.:%-]+$/.test(one)),
  read: (given) => given.replace(/^\[(.*)\]$/, '$1'),
}

export const flagOrPriority = anyCase(
  choice<boolean | 'priority'>({ true: true, false: false, priority: 'priority' }),
)

export const flagOrAuto = anyCase(
  choice<boolean | 'auto'>({ auto: 'auto', true: true, false: false }),
)

const THREAD_COUNT_MAX = 64
const someThreads = wholeNumber(0, THREAD_COUNT_MAX)

export const threadCount: Kind<number | 'auto'> = {
  expected: `auto, or ${someThreads.expected}`,
  read: (given) => (given.toLowerCase() === 'auto' ? 'auto' : someThreads.read(given)),
  accepts: (value) => value === 'auto' || someThreads.accepts(value),
  write: String,
}

export const addressOrNone = textOf('host:port, or empty', (one) => one === '' || isAddress(one))

export const addresses = listOf('host:port, several of them separated by ;', isAddress)

/** As {@link addresses}, but an item may also be the URL of an address server. */
export const nameServers = listOf(
  addresses.expected,
  (one) => isAddress(one) || isAddressServer(one),
)

/** Addresses for some clients. */
export const advertised = listOf(
  'listener=host:port or network/bits=host:port, several of them separated by ;',
  (item) => parseAdvertisedAddress(String(item)) !== undefined,
)

export const advertisedGrpc = listOf(
  'endpointHost=host:port, several of them separated by ;',
  (item) => parseAdvertisedGrpcAddress(String(item)) !== undefined,
)

/** Labels of metrics. */
export const labels = textOf('names and values such as zone:a,rack:b, or empty', (one) =>
  /^$|^\w[^:,]*:[^:,]+(,\w[^:,]*:[^:,]+)*$/.test(one),
)

/** As in Java (MixAll.MULTI_PATH_SPLITTER). Paths with `;` between them are a likely mistake. */
export const folders = listOf(
  'a folder, or several separated by commas',
  (item) => text.accepts(item) && !/;\s*\//.test(String(item)),
  ',',
)

export const requestCodes: Kind<readonly number[]> = {
  expected: 'request codes separated by commas',
  read: (given) => readList(given, ',').map(Number),
  accepts: (value) => Array.isArray(value) && value.every((code) => Number.isSafeInteger(code)),
  write: (codes) => codes.join(','),
}

/** The parts of access control are only made at a start. */
export const accessMode: Kind<'off' | 'report' | 'enforce'> = {
  ...oneOf('off', 'report', 'enforce'),
  startOnlyValue: 'off',
}

/** An empty value means `false`. */
export const flagOrEmpty: Kind<boolean> = { ...flag, read: (given) => flag.read(given || 'false') }
