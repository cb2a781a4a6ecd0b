import { Link } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Params } from '../../../components/params.tsx';
import { State } from '../../../components/state.tsx';
import { countText } from '../../../format/formats.ts';
import { jobPath, runPath } from '../../../format/job-state.ts';
import { shownRunStates } from '../../../format/states.ts';

const shownSteps = 8;

/** Follows the steps that a run causes, like `carillon run --chain`. */
export function LaterSteps({ run: { run } }: { readonly run: Pick<RecentExecution, 'run'> }) {
  const { answer, isPrevious } = useLiveQuery(
    'GET /v1/runs/{run}',
    { chain: true },
    { path: { run }, concerns: ({ job }) => job !== undefined, restMs: 3_000 },
  );
  const chain = isPrevious ? undefined : answer?.body.chain;
  if (chain === undefined) return null;
  const further = Math.max(chain.steps.length - shownSteps, 0) + chain.hidden_steps;
  return (
    <>
      <p>
        <State state={chain.state} label={chain.answer} />
      </p>
      <ul aria-label="Later steps">
        {chain.steps.slice(0, shownSteps).map(({ job, run: id, state, reason, params }) => (
          <li key={`${job} ${id}`}>
            {state !== 'not_started' && <State state={shownRunStates[state]} iconOnly />}
            <Link className="link" href={id === undefined ? jobPath(job) : runPath(job, id)}>
              {job}
            </Link>
            <Params params={params} />
            <span className="quiet">{reason}</span>
          </li>
        ))}
        {further > 0 && <li className="quiet">{countText(further, 'further step')}</li>}
      </ul>
    </>
  );
}
