/** Appends numbered records until one fails, and prints the number of each that is flushed. */
import { openStore } from '../../../workers/index.ts'

const [directory, options] = process.argv.slice(2)
const store = await openStore(directory!, JSON.parse(options!))
for (let flag = 0; flag < 20_000; flag += 1) {
  await store.append({ topic: 'T', flag, keys: [`k${flag}`], body: Buffer.alloc(5000, 1) })
  console.log(flag)
}
await store.close()
