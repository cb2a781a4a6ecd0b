import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { reasonOfText, storedTextOf } from '../../../../../src/state/conversion/previous-reasons.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { because, type ReasonCode, reasonCodes } from '../../../../../src/state/runs/reasons/reasons.ts';
import { T0 } from '../../../../support/state/state-harness.ts';

/** Examples for the codes that have values. */
const examples: Readonly<Partial<Record<ReasonCode, readonly (readonly string[])[]>>> = {
  quarantined: [['openLaunches is -1']],
  paused: [[''], ['upgrade'], ['a: b\nc']],
  paused_by_failures: [['3']],
  queue_limit: [['2']],
  no_targets: [['a']],
  job_missing: [['a']],
  node_cordoned: [['n 1']],
  run_stopped: [[''], ['ann']],
  rollout_stopped: [['1', '4']],
  disabled_during_run: [['1']],
  rest_left_out: [['7']],
  missing_variable: [['region']],
  missing_parameter: [['day']],
  not_in_time: [['skip'], ['once', '5m'], ['all', '60s', '100']],
  refused: [['job a is disabled']],
};

const requests = [
  {},
  { request: 'manual' },
  { request: 'repetition', requestedMs: T0 },
  { request: 'plan', requestedMs: wallMs(T0 + 1) },
] as const;

// Release 0.6 deletes a run that is cancelled, so it has no text for this.
it.each(reasonCodes.filter((code) => code !== 'cancelled'))(
  'the reason %s is read from the text that release 0.6 stores',
  (code) => {
    const reasons = (examples[code] ?? [[]]).flatMap((values) =>
      requests.map((request) => ({ ...because(code, ...values), ...request })),
    );
    expect(reasons.map((reason) => reasonOfText(storedTextOf(reason)))).toEqual(reasons);
  },
);

it('an unknown text is kept for a skipped run, while a missed run was not launched in time', () => {
  expect(reasonText(reasonOfText('the moon is full'))).toBe('the moon is full');
  expect(reasonOfText('no leader', 'missed').code).toBe('not_in_time');
});
