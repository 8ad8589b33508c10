/**
 * A pipeline for each volume. With one for all, the bandwidth of a fast volume would justify
 * reading whole blocks from a slow one. They take turns, and all work while one is waited for.
 */
import { performance } from '../../engine/base/real-timers.ts'
import type { LoadPipeline, LoadRequest } from './load-pipeline.ts'

/** A turn lasts as long as the step before it, so a slow volume takes at most half of the time. */
const TURN_MS_MIN = 1
const TURN_MS_MAX = 100

/** @returns undefined if the file cannot be examined. Its load then reports why. */
export type VolumeOf = (path: string) => number | undefined

export class VolumePipelines {
  readonly #volumeOf: VolumeOf
  readonly #create: () => LoadPipeline
  readonly #byVolume = new Map<number | undefined, LoadPipeline>()
  /** Those with loads. It is the turn of the first. */
  readonly #busy: LoadPipeline[] = []
  #last: { readonly path: string; readonly pipeline: LoadPipeline } | undefined
  #turnEndMs = 0
  #stepMs = 0

  constructor(volumeOf: VolumeOf, create: () => LoadPipeline) {
    this.#volumeOf = volumeOf
    this.#create = create
  }

  /** The first file of a load decides. */
  add(request: LoadRequest): void {
    const path = request.files[0]?.path ?? ''
    if (this.#last?.path !== path) this.#last = { path, pipeline: this.#pipelineOf(path) }
    const { pipeline } = this.#last
    pipeline.add(request)
    if (!this.#busy.includes(pipeline)) this.#busy.push(pipeline)
  }

  /** See {@link LoadPipeline.step}. */
  step(): boolean {
    const busy = this.#busy
    const nowMs = performance.now()
    if (busy.length > 1) {
      if (nowMs >= this.#turnEndMs) {
        busy.push(busy.shift()!)
        this.#turnEndMs = nowMs + Math.min(Math.max(this.#stepMs, TURN_MS_MIN), TURN_MS_MAX)
      }
      for (const pipeline of busy.slice(1)) pipeline.fill(nowMs)
    }
    if (busy[0]?.step() === false) busy.shift()
    this.#stepMs = performance.now() - nowMs
    return busy.length > 0
  }

  #pipelineOf(path: string): LoadPipeline {
    const volume = this.#volumeOf(path)
    if (!this.#byVolume.has(volume)) this.#byVolume.set(volume, this.#create())
    return this.#byVolume.get(volume)!
  }
}
