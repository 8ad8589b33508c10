// The test runner kills its processes, which therefore never write their coverage. This environment
// writes it before that.

import { takeCoverage } from 'node:v8'

export default {
  name: 'coverage',
  viteEnvironment: 'ssr',
  setup: () => ({ teardown: () => takeCoverage() }),
}
