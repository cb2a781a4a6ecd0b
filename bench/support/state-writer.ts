import { assert } from '../../src/common/assert.ts';
import { logIndex, nodeName } from '../../src/common/units.ts';
import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { decodeJob, submittedJob } from '../../src/state/jobs/definition/job-json.ts';
import { ScheduleRules } from '../../src/state/jobs/definition/schedule-rules.ts';
import type { SubmittedJob } from '../../src/state/jobs/records.ts';
import { applyCommand } from '../../src/state/machine/apply.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { Ledger } from '../../src/state/machine/ledger.ts';
import { RecordReader } from '../../src/state/machine/record-reader.ts';
import { stateWrites } from '../../src/state/machine/state-writes.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { Store } from '../../src/store/port.ts';

export function jobOfJson(json: object): SubmittedJob {
  const decoded = decodeJob(new TextEncoder().encode(JSON.stringify(json)));
  assert(decoded.ok, 'the job must be valid');
  return submittedJob(decoded.value);
}

/** Applies commands directly to the state in a new data directory, which is much faster than sending requests. */
export class StateWriter {
  readonly ledger: Ledger;
  readonly rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  readonly #store: Store;
  #index = 0;

  constructor(dataDirectory: string) {
    this.#store = lmdbStores(dataDirectory).open('state', 'write');
    this.ledger = new Ledger(new RecordReader(this.#store));
  }

  apply(commands: readonly Command[]): readonly Change[] {
    const changes: Change[] = [];
    for (const command of commands) {
      this.#index += 1;
      // With the name of the real node, its first commands would count as repetitions of these.
      const origin = { node: nodeName('writer'), actor: 'api', epoch: 1, sequence: this.#index };
      const result = applyCommand(this.ledger, logIndex(this.#index), origin, command, changes);
      assert(result.type !== 'refused', `the command ${command.type} must be accepted`);
    }
    this.#store.publish(stateWrites(this.ledger.drain(), logIndex(this.#index)));
    return changes;
  }

  makeDurable(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#store.makeDurable((error) => (error === null ? resolve() : reject(error))),
    );
  }

  close(): Promise<void> {
    return new Promise((resolve) => this.#store.close(resolve));
  }
}
