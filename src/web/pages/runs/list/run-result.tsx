import type { Operations } from '../../../../../dist/api-types.d.ts';
import { shownFailure } from '../../../../state/runs/explanations/shown-failure.ts';
import { State } from '../../../components/state.tsx';
import { endWords } from '../../../format/problem.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { reasonWords } from '../../../format/trigger.ts';
import { hostNames } from '../../crontabs/groups.ts';

type Run = Operations['GET /v1/runs']['answer'][number];

export function RunState({ run }: { readonly run: Run }) {
  if (run.status === 'recovered') return <State state="repaired" label="Repeated" />;
  if (run.missing_nodes !== undefined) return <State state="missed" label="Partly done" />;
  return <State state={run.blocked ? 'blocked' : shownRun({ ...run, state: run.result }).state} />;
}

export function reasonOf(run: Run): string {
  const { result, error, reason = '' } = run;
  if (run.missing_nodes !== undefined) return `Not done on ${hostNames(run.missing_nodes)}`;
  if (result === 'succeeded') return '';
  if (reason !== '') return reasonWords({ explanation: reason, ...run });
  const { line } = shownFailure(run);
  if (line !== '') return line;
  if (error !== undefined) return endWords(run);
  return result === 'lost' ? 'Outcome unknown' : '';
}
