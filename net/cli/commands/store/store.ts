import { Command } from 'commander'
import { backupCommand } from './backup.ts'
import { convertCommand } from './convert.ts'
import { exportCommand } from './export.ts'
import { importCommand } from './import.ts'
import { inspectCommand } from './inspect.ts'
import { repairCommand } from './repair.ts'
import { tierCommand } from './tier.ts'
import { verifyCommand } from './verify.ts'

/** `agena store`. */
export function storeCommand(): Command {
  return new Command('store')
    .description('Inspect, verify, repair and convert a store of Agena or RocketMQ.')
    .addCommand(inspectCommand())
    .addCommand(verifyCommand())
    .addCommand(repairCommand())
    .addCommand(convertCommand())
    .addCommand(backupCommand())
    .addCommand(exportCommand())
    .addCommand(importCommand())
    .addCommand(tierCommand())
}
