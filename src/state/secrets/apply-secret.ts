import { sameBytes } from '../../encoding/bytes.ts';
import { bytes, nullable, record, type Static, text } from '../../encoding/shapes.ts';
import { wallMs } from '../machine/command-fields.ts';
import { type CommandResult, DONE, refusedInUse } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';

export const setSecretFields = record({
  name: text(),
  sealed: bytes,
  changedAtMs: wallMs,
  /**
   * The encrypted value that is replaced. The command is refused if the secret has changed since. This prevents
   * re-encryption with a new key from overwriting a newer value. Null if any value may be replaced.
   */
  replaces: nullable(bytes),
});
export type SetSecret = Static<typeof setSecretFields>;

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
