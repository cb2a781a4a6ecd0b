import { expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { commandLevel, oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../../../src/state/machine/log-entries.ts';
import { Replica } from '../../../../simulation/support/replica.ts';
import { submitted, T0 } from '../../../../support/state/state-harness.ts';

it.each<Command>([
  { type: 'identifyJobs', after: '', nowMs: T0 },
  { type: 'adoptRules', level: commandLevel },
])('gives IDs to the jobs that release 0.6 has saved before it had rules, with $type', (last) => {
  const replica = new Replica();
  const apply = (command: Command) =>
    replica.apply(encodeEntry({ node: nodeName('s0'), actor: 'api', epoch: 1, sequence: replica.index + 1 }, command));
  for (const name of ['a', 'b']) apply({ type: 'setJob', nowMs: T0, job: submitted(name), next: null });
  apply({ type: 'adoptRules', level: oldestLevel });
  expect(replica.reader.list('jobIds')).toEqual([]);
  apply(last);
  expect(new Set(replica.reader.list('jobIds')).size).toBe(2);
});
