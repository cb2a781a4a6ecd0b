import { Nothing } from '../../../components/nothing.tsx';
import { State } from '../../../components/state.tsx';
import { shownPhase } from '../../../format/planned-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { RunHead } from './head.tsx';
import { PlannedActions } from './planned-actions.tsx';
import { PlannedFacts } from './planned-facts.tsx';
import type { Planned } from './use-planned-run.ts';

/** The page of a planned run that has had no attempt, or whose attempts retention has deleted. */
export function WithoutAttempt(planned: Planned) {
  const { plan, work } = planned;
  const hadAttempt = (plan.attempts ?? 0) > 0 || plan.result === 'succeeded';
  return (
    <div className="run-page">
      <RunHead
        job={plan.job}
        here={plan.id}
        state={<State {...shownPhase(plan)} />}
        summary={<p className="quiet">Planned for {whenWords(Date.parse(plan.at)).replace('Today', 'today')}</p>}
      >
        <PlannedActions {...planned} hasStop={false} />
      </RunHead>
      <div className="run-body">
        <section className="card" aria-label="Log">
          {hadAttempt && !work.repeating ? (
            <Nothing icon="runs" title="The output is no longer stored">
              To keep the output of more runs, increase <code>retention.count</code> in the job.
            </Nothing>
          ) : (
            <Nothing icon="clock" title={`The ${work.repeating ? 'rerun' : 'run'} has not started`} />
          )}
        </section>
        <div className="stack side">
          <PlannedFacts {...planned} />
        </div>
      </div>
    </div>
  );
}
