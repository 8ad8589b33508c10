/** Routes for the tests of the web thread. */
import { parentPort, threadId } from 'node:worker_threads'
import { jsonAnswer, type OpenRoutes } from '../../../net/web/routes.ts'

export const openRoutes: OpenRoutes<{ readonly word: string }> = ({ word }, { logger }) => {
  logger.info(`loaded for ${word}`)
  return {
    '/word': { get: () => jsonAnswer({ word, isThread: threadId > 0 }) },
    '/die': { get: () => process.exit(3) },
    '/die-next': {
      get() {
        parentPort!.on('message', () => process.exit(3))
        return jsonAnswer({})
      },
    },
  }
}
