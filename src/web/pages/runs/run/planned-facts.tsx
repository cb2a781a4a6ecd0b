import { type Fact, Facts } from '../../../components/facts.tsx';
import { Params } from '../../../components/params.tsx';
import { State } from '../../../components/state.tsx';
import { capital } from '../../../format/formats.ts';
import { shownPhase } from '../../../format/planned-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import type { Planned } from './use-planned-run.ts';

const when = (at: string | undefined) => at && <span title={at}>{whenWords(Date.parse(at))}</span>;

/** Tokens are optional, and without them, the server doesn't know who has sent a request. */
const nameOf = (who: string | undefined): string | undefined => (who === 'local' ? undefined : who);

/** What the key of a planned run remembers, even after retention has deleted its attempts. */
export function PlannedFacts({ plan, work }: Planned) {
  const facts: readonly Fact[] = [
    ['Key', plan.id],
    ['Phase', <State key="phase" {...shownPhase(plan)} />],
    ['Rerun', work.repeating && 'In progress'],
    ['Planned for', when(plan.at)],
    ['Planned by', nameOf(plan.by)],
    ['Parameters', Object.keys(plan.params).length > 0 && <Params key="params" params={plan.params} />],
    ['Attempts', plan.attempts],
    ['Last error', plan.last_error],
    ['Next attempt', when(plan.next_attempt_at)],
    ['Reason', capital(work.waits ?? plan.explanation ?? '')],
    ['Ended', when(plan.ended_at)],
    ['Ended by', nameOf(plan.ended_by)],
  ];
  return (
    <section className="card" aria-label="Planned run">
      <h2>Planned run</h2>
      <Facts facts={facts} />
    </section>
  );
}
