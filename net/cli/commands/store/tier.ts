import { Command, InvalidArgumentError, Option } from 'commander'
import type { FetchArguments, LogPlace } from '../../tier/fetch-tier.ts'
import type { StatePlace, TierAction, TierArguments } from '../../tier/found-tier.ts'
import type { ListArguments } from '../../tier/list-tier.ts'
import { TIME_EXAMPLES, timeOf } from '../../time-argument.ts'

const EXAMPLES = `
These commands change nothing in the tier, and can run beside its broker. The endpoint and the keys
come from AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from -c.

Examples:
  agena store tier list s3://BUCKET/PREFIX/broker-a
  agena store tier verify /mnt/archive/broker-a
`

const LIST_EXAMPLES = `
Examples:
  agena store tier list s3://BUCKET/PREFIX/broker-a --queues
  agena store tier list s3://BUCKET/PREFIX/broker-a --states    the earlier states that it keeps
  agena store tier list s3://BUCKET/PREFIX -c broker.conf    its only broker, or the names of all
`

const VERIFY_EXAMPLES = `
Downloads every object, and checks its size and checksums. The exit code is 1 if an object is
corrupt or missing, and if an outage leaves the check incomplete.

Examples:
  agena store tier verify s3://BUCKET/PREFIX/broker-a
`

const FETCH_EXAMPLES = `
By default, the store replaces a lost one: it has the tables and the end of the log, and its broker
needs the same name and tier. A detached store needs no tier. Repeat an interrupted command.

Examples:
  agena store tier fetch s3://BUCKET/PREFIX/broker-a agena-data
  agena store tier fetch s3://BUCKET/PREFIX/broker-a copy --detach
  agena store tier fetch s3://BUCKET/PREFIX/broker-a copy --from 2026-01-31
  agena store tier fetch s3://BUCKET/PREFIX/broker-a copy --at -2h
  agena store tier fetch s3://BUCKET/PREFIX/broker-a agena-data --salvage
`

/** `agena store tier`. */
export function tierCommand(): Command {
  const list = subcommand('list', 'show the contents of a tier', LIST_EXAMPLES)
    .option('--queues', 'also the queues in the sealed segments')
    .option('--states', 'also the states of the grace period')
    .addOption(stateOption('show'))
    .action(async (place: string, options: ListArguments) => {
      const { listTier } = await import('../../tier/list-tier.ts')
      await run(place, options, (tier) => listTier(tier, options))
    })
  const verify = subcommand('verify', 'check a tier for corruption', VERIFY_EXAMPLES)
    .option('--quiet', 'show no progress')
    .action(async (place: string, options: TierArguments) => {
      await run(place, options, (await import('../../tier/check-tier.ts')).checkTier)
    })
  const fetch = subcommand('fetch', 'download a tier into a new store', FETCH_EXAMPLES)
    .argument('<dir>', 'a folder without a store')
    .option('--detach', 'download all history, into a store that needs no tier')
    .addOption(
      new Option('--from <start>', 'detach from the segment with this time or physical offset on')
        .argParser(startArgument)
        .implies({ detach: true }),
    )
    .addOption(
      new Option('--to <end>', 'detach up to the segment with this time or offset, without it')
        .argParser(startArgument)
        .implies({ detach: true }),
    )
    .addOption(stateOption('detach').implies({ detach: true }))
    .option('--salvage', 'do without missing and corrupt objects, and name what is lost')
    .option('--log <dirs>', 'folders for the log, separated by commas (default: DIR/commitlog)')
    .option('--quiet', 'show no progress')
    .action(async (place: string, directory: string, options: FetchArguments) => {
      const { fetchTier } = await import('../../tier/fetch-tier.ts')
      await run(place, options, (tier) => fetchTier(tier, directory, options))
    })
  return new Command('tier')
    .description('list, verify and download tiered storage')
    .addHelpText('after', EXAMPLES)
    .addCommand(list)
    .addCommand(verify)
    .addCommand(fetch)
}

function subcommand(name: string, description: string, examples: string): Command {
  return new Command(name)
    .description(description)
    .argument('<place>', 's3://BUCKET/PREFIX/BROKER_NAME, or such a folder')
    .option('-c, --config <file>', 'a broker.conf with the endpoint and the keys')
    .option('--json', 'print JSON')
    .addHelpText('after', examples)
}

async function run(place: string, options: TierArguments, action: TierAction): Promise<void> {
  await (await import('../../tier/found-tier.ts')).runOnTier(place, options, action)
}

function stateOption(verb: string): Option {
  return new Option('--at <state>', `${verb} the earlier state of this time or number`).argParser(
    (text): StatePlace =>
      /^\d+$/.test(text) ? { number: Number(text) } : timeArgument(text, 'number'),
  )
}

function startArgument(text: string): LogPlace {
  return /^\d+$/.test(text) ? { offset: Number(text) } : timeArgument(text, 'physical offset')
}

function timeArgument(text: string, other: string): { timestampMs: number } {
  const timestampMs = timeOf(text)
  if (timestampMs !== undefined) return { timestampMs }
  throw new InvalidArgumentError(`It must be a ${other}, or a time such as ${TIME_EXAMPLES}.`)
}
