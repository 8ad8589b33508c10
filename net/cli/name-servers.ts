import process from 'node:process'
import { Option } from 'commander'
import { addressArgument, nameServersArgument } from './arguments.ts'

/** The environment variable with the name servers of RocketMQ's clients. */
export const NAME_SERVERS_VARIABLE = 'NAMESRV_ADDR'
const ADDRESS_DEFAULT = '127.0.0.1:9876'

/** The option `-n` for several name servers. */
export function nameServersOption(): Option {
  const option = new Option('-n, --namesrv <addresses>', 'name servers')
  return withEnvironment(option.argParser(nameServersArgument)).default(ADDRESS_DEFAULT)
}

/** The option `-n` for a command that uses one name server: the first of a list. */
export function nameServerOption(): Option {
  const read = (text: string): string => addressArgument(text.split(/[;,]/, 1)[0]!.trim())
  const option = new Option('-n, --namesrv <host:port>', 'name server').argParser(read)
  return withEnvironment(option).default(ADDRESS_DEFAULT)
}

/** The name servers of the environment variable, which may be empty. */
export function givenNameServers(): readonly string[] {
  const given = (process.env[NAME_SERVERS_VARIABLE] ?? '').split(/[;,]/)
  return given.map((address) => address.trim()).filter((address) => address !== '')
}

function withEnvironment(option: Option): Option {
  return givenNameServers().length > 0 ? option.env(NAME_SERVERS_VARIABLE) : option
}
