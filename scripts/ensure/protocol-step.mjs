// The gRPC service reads its protocol from Apache's `.proto` files. Their package is a whole
// client, so it is a development dependency, and only these files are shipped.
import { copyFileSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'

const READER = 'net/grpc/protocol/definitions'
const SOURCE_FOLDER = 'node_modules/rocketmq-client-nodejs/proto'
const FILES = ['apache/rocketmq/v2/definition.proto', 'apache/rocketmq/v2/service.proto']

/** Copies the files beside the module that reads them. @param sources paths without extension */
export function copyProtocol(root, sources) {
  if (!sources.includes(READER)) return
  for (const file of FILES) {
    const target = join(root, 'dist', dirname(READER), file)
    mkdirSync(dirname(target), { recursive: true })
    copyFileSync(join(root, SOURCE_FOLDER, file), target)
  }
}
