import type { Operations } from '../../../../../dist/api-types.d.ts';
import { runPath, whyPath } from '../../../format/job-state.ts';
import { type StateName, shownRunStates, stateWords } from '../../../format/states.ts';

export type Explanation = Operations['GET /v1/jobs/{job}/why']['answer'];
type WhyOutcome = Explanation['outcome'];

/** The state of a run whose icon represents the outcome. */
export const outcomeStates: Readonly<Record<WhyOutcome, StateName>> = {
  ...shownRunStates,
  upcoming: 'waiting',
  not_due: 'fresh',
  not_stored: 'fresh',
};

/** Texts for outcomes that aren't states of a run. */
const otherWords: Readonly<Partial<Record<WhyOutcome, string>>> = {
  upcoming: 'Due',
  not_due: 'Not due',
  not_stored: 'Not stored',
};

type Answer = Pick<Explanation, 'outcome' | 'decided_by'>;

/** A run that was missed because of its parents is shown as blocked. */
export const stateOfAnswer = ({ outcome, decided_by: kind }: Answer): StateName =>
  outcome === 'missed' && kind === 'parent' ? 'blocked' : outcomeStates[outcome];

export const wordsOf = (answer: Answer): string => otherWords[answer.outcome] ?? stateWords[stateOfAnswer(answer)];

interface Timed {
  readonly at: string | null;
  readonly run?: { readonly job: string; readonly execution: string } | undefined;
}

/** Returns the path of the run's page. If there is no run, returns the path of the page that explains why. */
export const pathOf = (job: string, { at, run }: Timed): string =>
  run === undefined ? whyPath(job, at ?? undefined) : runPath(run.job, run.execution);
