import { sameBytes } from '../../encoding/bytes.ts';
import { refusedInUse } from '../jobs/apply-job.ts';
import type { SetSecret } from '../machine/command-fields.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';

export function applySetSecret(ledger: Ledger, command: SetSecret): CommandResult {
  const { replaces } = command;
  const stored = ledger.secrets.get(command.name);
  const isNewer = replaces !== null && (stored === undefined || !sameBytes(stored.sealed, replaces));
  if (!isNewer) ledger.secrets.put({ name: command.name, sealed: command.sealed, changedAtMs: command.changedAtMs });
  return DONE;
}

export function applyDeleteSecret(ledger: Ledger, name: string): CommandResult {
  const users = ledger.secrets.usersOf(name);
  if (users.length > 0) return refusedInUse('secret_in_use', users, `the secret ${name}`);
  ledger.secrets.delete(name);
  return DONE;
}
