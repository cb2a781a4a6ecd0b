import { BackupRestore } from '../../../actors/api/backups/backup.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';
import { exportState } from '../../../src/state/backups/backup.ts';
import { ScheduleRules } from '../../../src/state/jobs/definition/schedule-rules.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { NODE, type StateHarness } from './state-harness.ts';

/** Creates a backup of the current state. */
export function backupBytes(
  { reader, nowMs }: Pick<StateHarness, 'reader' | 'nowMs'>,
  hasPreviousFormat = false,
): Uint8Array {
  const backup = exportState(reader.snapshot(), {
    version: 'devel',
    node: NODE,
    createdAtMs: nowMs,
    clusterId: 'c1',
    defaultUntagged: 'all',
    agents: [],
    hasPreviousFormat,
  });
  const pieces: Uint8Array[] = [];
  for (let piece = backup.next(); piece !== null; piece = backup.next()) pieces.push(piece);
  backup.close();
  return Buffer.concat(pieces);
}

/** Restores a small backup by passing its commands to `apply`. Throws if the backup is rejected. */
export function restoreBytes(harness: StateHarness, bytes: Uint8Array, apply: (command: Command) => void): void {
  const turns: (() => void)[] = [];
  const restore = new BackupRestore(
    {
      rules: new ScheduleRules(new IntlZones('UTC'), cronExtensions),
      state: harness.reader,
      cluster: { id: () => null },
      secretKeys: { ids: [], look: () => null },
      nowMs: () => harness.nowMs,
      after: (_, turn) => {
        turns.push(turn);
        return () => undefined;
      },
      writes: {
        importRecords: (source, items, done) => {
          apply({ type: 'import', nowMs: harness.nowMs, ...source, items });
          done({ ok: true, value: [] });
        },
        propose: (command, done) => {
          apply(command);
          done({ ok: true, value: null });
        },
      },
    },
    bytes,
    (outcome) => {
      if ('code' in outcome) throw new Error(outcome.message);
    },
  );
  restore.begin();
  for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) turn();
}
