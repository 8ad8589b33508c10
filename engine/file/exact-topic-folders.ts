/**
 * Keeps `orders` out of the folder of `Orders`, where the file system ignores case or Unicode's
 * normal forms. A topic's folder is found only under the name with which it is listed, so the other
 * topic is empty and its deletion deletes nothing. `store/topic-names.ts` rejects its messages.
 */
import { join } from 'node:path'
import process from 'node:process'
import { StoreError } from '../base/errors.ts'
import type { FileSystem } from './file-system.ts'

/** The folder of a topic or queue, or a queue's file. The match begins in the name of the root. */
const QUEUE_PATH =
  /(?<=consumequeue(?:_ext)?)[\\/](?<topic>[^\\/]+)(?:[\\/]\d+(?:[\\/]\d{20})?)?[\\/]?$/

/** Replaces calls of `files`. Where case matters, that costs two look-ups in all. */
export function withExactTopicFolders<Files extends FileSystem>(files: Files): Files {
  const plain = { ...files }
  const folders = new TopicFolders(plain)
  // Asking after a call also covers a folder that another thread creates meanwhile.
  const calls: Partial<FileSystem> = {
    open(path, intent) {
      const fd = plain.open(path, intent)
      let isOwn = false
      try {
        isOwn = !folders.isOfOtherTopic(path)
      } finally {
        if (!isOwn) plain.close(fd)
      }
      if (isOwn) return fd
      throw Object.assign(new Error(`ENOENT: no such file, open '${path}'`), { code: 'ENOENT' })
    },
    exists: (path) => plain.exists(path) && !folders.isOfOtherTopic(path),
    isDirectory: (path) => plain.isDirectory(path) && !folders.isOfOtherTopic(path),
    list(path) {
      const names = plain.list(path)
      return names.length > 0 && folders.isOfOtherTopic(path) ? [] : names
    },
    makeDirectory(path) {
      folders.beforeMaking(path)
      plain.makeDirectory(path)
    },
  }
  return Object.assign(files, calls)
}

class TopicFolders {
  readonly #files: FileSystem
  /** By folder of all queues: the topics that were seen there, or that it tells all names apart. */
  readonly #roots = new Map<string, Set<string> | 'exact'>()

  constructor(files: FileSystem) {
    this.#files = files
  }

  /** @param path one that was just found */
  isOfOtherTopic(path: string): boolean {
    const place = this.#unsettled(path)
    if (place === undefined) return false
    const { root, topic, respelled } = place
    // A volume of macOS can tell cases apart, and still not normal forms.
    const isProof = process.platform === 'linux' && !this.#files.exists(join(root, respelled))
    if (isProof && this.#files.exists(join(root, topic))) {
      this.#roots.set(root, 'exact')
      return false
    }
    const listed = new Set(this.#files.list(root))
    this.#roots.set(root, listed)
    return !listed.has(topic)
  }

  /** @throws {StoreError} `STORE_NAME_UNSUPPORTED` when the path leads to another topic */
  beforeMaking(path: string): void {
    const place = this.#unsettled(path)
    if (place === undefined) return
    const { root, topic } = place
    if (!this.#files.exists(join(root, topic))) {
      const known = this.#roots.get(root)
      if (known instanceof Set) known.add(topic)
    } else if (this.isOfOtherTopic(path)) {
      const message = `the topics in ${root} include one with the same folder as ${topic}`
      throw new StoreError('STORE_NAME_UNSUPPORTED', `${message}: use a case-sensitive disk`)
    }
  }

  /** Undefined for a path that cannot lead to another topic. */
  #unsettled(path: string): { root: string; topic: string; respelled: string } | undefined {
    const match = path.includes('consumequeue') ? QUEUE_PATH.exec(path) : null
    if (match === null) return undefined
    const root = path.slice(0, match.index)
    const topic = match.groups!['topic']!
    const known = this.#roots.get(root)
    if (known === 'exact' || known?.has(topic)) return undefined
    const respelled = respell(topic)
    return respelled === undefined ? undefined : { root, topic, respelled }
  }
}

/** Another spelling that every such file system takes for the same name, if there is one. */
function respell(topic: string): string | undefined {
  const swapped = topic.replace(/[a-z]/gi, (letter) =>
    letter < 'a' ? letter.toLowerCase() : letter.toUpperCase(),
  )
  const others = [
    topic.toLowerCase(),
    topic.toUpperCase(),
    topic.normalize('NFD'),
    topic.normalize(),
  ]
  return [swapped, ...others].find((name) => name !== topic)
}
