import type { Purpose } from './command-row.ts';
import type { Command } from './commands.ts';
import { rowOf } from './log-entries.ts';

/*
 * What an actor needs to propose commands. In the bundle, this module gets the commands without the code that applies them
 * (`src/packaging/build/unapplied-commands.mjs`), so it must not export their rows.
 */

export { encodeEntry, joinEntries, levelOf } from './log-entries.ts';

export const purposeOf = (command: Command): Purpose => rowOf(command).purpose;
