import { describe, expect, it } from 'vitest';
import { singleKey } from '../../../../../src/state/machine/keys.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { PREVIOUS_STATE_FORMAT } from '../../../../../src/state/machine/state-meta.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { singles } from '../../../../../src/state/machine/tables.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Returns a state with a failed attempt that only has its output, as releases before 0.8 have stored it. */
function withoutEnding(output: string, droppedBytes: number): StateHarness {
  const state = new StateHarness();
  state.setJob('a');
  state.run('a');
  state.finish(state.running('a')[0]!, 'failed', output, undefined, undefined, droppedBytes);
  const ledger = new Ledger(state.reader);
  const { ending: _, ...attempt } = state.reader.attemptsOfJob(state.job('a').name)[0]!;
  ledger.runs.putAttempt(attempt);
  state.store.publish(stateWrites(ledger.drain(), state.reader.appliedIndex()));
  return state;
}

function upgrade({ store, reader }: StateHarness): StateHarness {
  const counters = singles.counters.encode({ ...reader.meta(), format: PREVIOUS_STATE_FORMAT });
  store.publish([{ key: singleKey('counters'), value: counters }]);
  return new StateHarness(store);
}

function restore(state: StateHarness): StateHarness {
  const restored = new StateHarness();
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  return restored;
}

describe.each([
  ['an upgrade', upgrade],
  ['a restore', restore],
])('%s', (_, convert) => {
  it('gives the channels of release 0.8 one incident for all trouble that a success ends', () => {
    const state = new StateHarness();
    const id = '{{if eq .Event "failure" "recovery" "success"}}{{printf "carillon-%s" .JobName}}{{end}}';
    state.apply({
      type: 'setWebhook',
      webhook: { name: 'pager', url: `http://a/${id}`, headers: [], body: id, accepted: '' },
    });
    const body = '{{if .EndsWithSuccess}}{{printf "carillon-%s" .JobName}}{{end}}';
    expect(convert(state).reader.list('webhooks')).toMatchObject([{ url: `http://a/${body}`, body }]);
  });

  it.each([
    ['exit status 3\na\nno disk \n\n', 0, { code: 'exit', value: '3', error: 'exit status 3', line: 'no disk' }],
    ['exit status 3\n', 0, { code: 'exit', value: '3', error: 'exit status 3', line: '' }],
    ['signal: killed\nx', 0, { code: 'signal', value: 'killed', error: 'signal: killed', line: 'x' }],
    ['Output in syslog', 0, { code: 'error', error: 'Output in syslog', line: '' }],
    ['', 0, { code: 'error', error: '', line: '' }],
    ['rt of a long line\nERROR: no disk\ndone\n', 10, { code: 'error', error: '', line: 'ERROR: no disk' }],
  ])(
    'stores the ending of an old attempt with the output %j, of which %i bytes were dropped',
    (output, droppedBytes, ending) => {
      const state = convert(withoutEnding(output, droppedBytes));
      expect(state.reader.attemptsOfJob(state.job('a').name)).toMatchObject([{ ending }]);
    },
  );
});
