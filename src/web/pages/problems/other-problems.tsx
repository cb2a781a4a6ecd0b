import { useQueries } from '@tanstack/react-query';
import { useRef } from 'react';
import { Link } from 'wouter';
import type { Problems, ResolvedProblem } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { Nothing } from '../../components/nothing.tsx';
import { State } from '../../components/state.tsx';
import { countText } from '../../format/formats.ts';
import type { StateName } from '../../format/states.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { useNotDone } from '../reruns/not-done.tsx';
import { useResolvedProblems } from './count.tsx';
import { problemPath } from './words.ts';

const LISTED_RESOLVED = 10;

interface Line {
  readonly id: string;
  readonly title: string;
  readonly detail: string;
  readonly state: StateName;
}

interface LinesProps {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly className?: string;
}

const Lines = ({ title, lines, className = 'other-problems' }: LinesProps) =>
  lines.length > 0 && (
    <section className={className} aria-label={title}>
      <h2 className="only-reader">{title}</h2>
      <ul>
        {lines.map(({ id, title, detail, state }) => (
          <li className="item" key={id}>
            <State state={state} iconOnly {...(state === 'fresh' && { label: 'Resolved' })} />
            <div>
              <h3>
                <Link href={problemPath(id)}>{title}</Link>
              </h3>
              <p>{detail}</p>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );

/** Problems that affect no run. */
export function NodeProblems({ nodes }: Pick<Problems, 'nodes'>) {
  const ofWebhooks = nodes.filter(({ kind }) => kind === 'delivery');
  const ofChannels = nodes.filter(({ kind }) => kind === 'channel');
  const ofEndDates = nodes.filter(({ kind }) => kind === 'expiry');
  const ofHosts = nodes.filter(({ kind }) => kind === 'refusal');
  const ofKeepers = nodes.filter(({ kind }) => kind === 'keeper');
  const ofRisks = nodes.filter(({ kind }) => kind === 'risk');
  const ofNodes = nodes.filter(
    ({ kind }) => !['delivery', 'channel', 'expiry', 'refusal', 'keeper', 'risk'].includes(kind),
  );
  return (
    <>
      <Lines title="Problems of channels" lines={linesOf(ofChannels, 'Its recipients get no alerts')} />
      <Lines title="Refused webhooks" lines={linesOf(ofWebhooks, 'No run was started')} />
      <Lines title="Hosts that refuse calls" lines={linesOf(ofHosts, 'Runs are waiting')} />
      <Lines title="Running out" lines={linesOf(ofEndDates, 'It must be renewed')} />
      <Lines title="Keepers that don't respond" lines={linesOf(ofKeepers, 'New runs use another keeper')} />
      <Lines title="Data at risk" lines={linesOf(ofRisks, 'Nothing is lost yet')} />
      <Lines title="Problems of nodes" lines={linesOf(ofNodes, 'No job is affected')} />
    </>
  );
}

const linesOf = (problems: Problems['nodes'], effect: string): readonly Line[] =>
  problems.map(({ id, title, since, acknowledged }) => ({
    id,
    title,
    state: 'failed',
    detail: `Since ${timeOfDay(since)}. ${acknowledged === null ? effect : `Acknowledged by ${acknowledged.who}`}`,
  }));

export function Resolved({ owner }: { readonly owner: string }) {
  const { answer } = useResolvedProblems(owner);
  const problems = (answer?.body ?? []).slice(0, LISTED_RESOLVED);
  const counts = useNotDoneCounts(problems, owner);
  const lines = problems.map(({ id, title, ...problem }, at): Line => {
    const { opened_at: first, reopened_at: again, resolved_at: to, job, job_count: count } = problem;
    const period = `${again === undefined ? '' : `first ${timeOfDay(first)}, again `}from ${timeOfDay(again ?? first)} to ${timeOfDay(to ?? first)}`;
    const missing = counts[at];
    const work = missing ? `. ${countText(missing, 'run')} not done` : '';
    const state = missing === undefined ? 'fresh' : missing > 0 ? 'notDone' : 'succeeded';
    return {
      id,
      title,
      state,
      detail: `${problem.kind === 'channel' ? 'A channel' : (job ?? countText(count, 'job'))}, ${period}${work}`,
    };
  });
  if (answer?.body.length === 0)
    return (
      <div className="card flush">
        <Nothing icon="clock" title="No problem was resolved recently" />
      </div>
    );
  return <Lines className="card flush resolved" title="Recently resolved" lines={lines} />;
}

/** Returns how many runs of each problem weren't repeated. They are only counted again when the total has changed. */
function useNotDoneCounts(problems: readonly ResolvedProblem[], owner: string): readonly (number | undefined)[] {
  const total = useNotDone({ owner }).answer?.body.total;
  const known = useRef(new Map<string, number>());
  const counts = useQueries({
    queries: problems.map(({ id: problem }) => ({
      queryKey: ['not repeated', problem, owner, total],
      queryFn: async () => {
        const { body } = await request('GET /v1/not-repeated-runs', { query: { problem, owner, limit: 0 } });
        known.current.set(problem, body.total);
        return body.total;
      },
      enabled: total !== undefined && total > 0,
      gcTime: 0,
    })),
  });
  return problems.map(({ id }, at) => (total === 0 ? 0 : (counts[at]?.data ?? known.current.get(id))));
}
