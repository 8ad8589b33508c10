/** Finds the tier that a command names, and runs the command on it. */
import process from 'node:process'
import { parseStoreOptions } from '../../../engine/store/store-options.ts'
import { FORMAT_KEY, type Manifest } from '../../../engine/tier/manifest.ts'
import type { ObjectStore, TierAccess } from '../../../workers/tier/object-store.ts'
import { childNames } from '../../../workers/tier/objects/child-names.ts'
import { openObjects } from '../../../workers/tier/objects/open-objects.ts'
import { listStates, loadState, SharedManifest } from '../../../workers/tier/shared-manifest.ts'
import { parseBrokerConfig } from '../../broker/options/broker-config.ts'
import { configFileOf } from '../broker-arguments.ts'
import { type ByteProgress, createByteProgress } from '../byte-progress.ts'
import { printText } from '../terminal.ts'
import { TransferError } from '../transfer/transfer-error.ts'

/** The number of a manifest, or a time. */
export type StatePlace = { readonly number: number } | { readonly timestampMs: number }

export interface TierArguments {
  readonly at?: StatePlace
  readonly config?: string
  readonly json?: boolean
  readonly quiet?: boolean
}

export interface FoundTier {
  readonly location: string
  readonly objects: ObjectStore
  readonly manifest: Manifest
  /** Runs a download with a progress bar. @throws {TransferError} `TRANSFER_INTERRUPTED` */
  readonly download: <T>(name: string, task: Download<T>) => Promise<T>
}

export interface TierOutput {
  readonly json: object
  readonly text: string
}

export type TierAction = (tier: FoundTier) => TierOutput | Promise<TierOutput>
type Download<T> = (onProgress: ByteProgress['show']) => Promise<T>

/** @throws {TransferError} `TRANSFER_TIER_UNKNOWN` */
export async function runOnTier(
  place: string,
  options: TierArguments,
  action: TierAction,
): Promise<void> {
  const access = await accessOf(place, options)
  const objects = openObjects(access, { retryMs: access.tierTimeoutMs })
  try {
    const { at } = options
    const manifest = await (at ? stateAt(objects, at) : new SharedManifest(objects).load())
    if (manifest === undefined)
      return await runOnTier(await onlyTierBelow(access, objects), options, action)
    const { json, text } = await action({
      location: place,
      objects,
      manifest,
      download: (name, task) => download(objects, { ...options, name }, task),
    })
    printText(options.json === true ? `${JSON.stringify(json, undefined, 2)}\n` : text)
  } finally {
    objects.close()
  }
}

/** @returns undefined where there is no tier */
async function stateAt(objects: ObjectStore, at: StatePlace): Promise<Manifest | undefined> {
  const states = await listStates(objects)
  if (states.length === 0 && (await objects.versionOf(FORMAT_KEY)) === undefined) return undefined
  const number =
    'number' in at ? at.number : states.findLast((one) => one.modifiedMs <= at.timestampMs)?.number
  const manifest = await loadState(objects, number ?? 0)
  if (manifest !== undefined) return manifest
  const oldest = states[0]
  const since = oldest && `${oldest.number}, of ${new Date(oldest.modifiedMs).toISOString()}`
  const advice = since ? `the oldest that it keeps is ${since}` : 'its format keeps only the newest'
  throw new TransferError('TRANSFER_TIER_UNKNOWN', `the tier has no such state: ${advice}`)
}

async function accessOf(place: string, options: TierArguments): Promise<TierAccess> {
  const variables = Object.entries(process.env).filter(([name]) =>
    name.startsWith('AGENA_OBJECT_STORE_'),
  )
  const sources = { file: await configFileOf(options), environment: Object.fromEntries(variables) }
  const { config } = parseBrokerConfig({ ...sources, overrides: [`tier=${place}`] })
  return parseStoreOptions(config.store)
}

/** For the value of `--tier`, to which each broker has appended its name. */
async function onlyTierBelow(access: TierAccess, objects: ObjectStore): Promise<string> {
  const places: string[] = []
  for (const name of await childNames(access)) {
    const version = await objects.versionOf(`${name}/${FORMAT_KEY}`)
    if (version !== undefined) places.push(`${access.tier.replace(/\/+$/, '')}/${name}`)
  }
  if (places.length === 1) return places[0]!
  const message =
    places.length === 0
      ? `there is no tier in ${access.tier}: that of a broker is PREFIX/BROKER_NAME`
      : `${access.tier} has several tiers, so name one of them: ${places.sort().join(', ')}`
  throw new TransferError('TRANSFER_TIER_UNKNOWN', message)
}

async function download<T>(
  objects: ObjectStore,
  { name, quiet }: TierArguments & { readonly name: string },
  task: Download<T>,
): Promise<T> {
  const stop = new AbortController()
  const interrupt = (): void => {
    stop.abort(new TransferError('TRANSFER_INTERRUPTED', 'interrupted: repeat the command'))
    objects.close()
  }
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, interrupt)
  const progress = await createByteProgress(process.stderr, name, quiet ? 'nothing' : 'bar')
  return task(progress.show).finally(() => {
    progress.end()
    stop.signal.throwIfAborted()
  })
}
