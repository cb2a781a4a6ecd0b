import { useState } from 'react';
import { Link } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { dateFormat, locale } from '../../../format/formats.ts';
import { runPath } from '../../../format/job-state.ts';
import { shownRun } from '../../../format/shown-run.ts';
import type { RunProps } from './outcome.tsx';

const clock = dateFormat({ timeStyle: 'medium' });
/** With more attempts on several nodes, the list only shows this many. */
const listedAttempts = 20;

const urgencyOf = ({ state }: RecentExecution): number => (state === 'succeeded' ? 2 : state === 'running' ? 1 : 0);

/** Lists the attempts of the run, and the nodes if there are several. A long list begins with the failures. */
export function Attempts({ run, runs }: RunProps) {
  const [search, setSearch] = useState('');
  const attempts = runs.filter((one) => one.run === run.run).reverse();
  if (attempts.length < 2) return null;
  const hasRetries = attempts.some(({ attempt }) => attempt > 1);
  const hasNodes = new Set(attempts.map(({ node_name: node }) => node)).size > 1;
  const isLong = hasNodes && attempts.length > listedAttempts;
  const sorted = isLong ? [...attempts].sort((a, b) => urgencyOf(a) - urgencyOf(b)) : attempts;
  const found = sorted.filter(({ node_name: node }) => node.toLowerCase().includes(search.trim().toLowerCase()));
  const shown = isLong ? found.slice(0, listedAttempts) : attempts;
  return (
    <section className="card">
      <h2>{hasRetries ? 'Attempts' : 'Nodes'}</h2>
      {isLong && (
        <>
          <p className="quiet">{summaryOf(sorted)}</p>
          <SearchField label="Find a node" placeholder="Find a node" value={search} onChange={setSearch} />
        </>
      )}
      <ol className={hasNodes ? 'tries on-nodes' : 'tries'}>
        {shown.map((one) => (
          <li key={one.id}>
            <Link href={runPath(one.job_name, one.id)} aria-current={one === run ? 'page' : undefined}>
              <State state={shownRun(one).state} iconOnly />
              <span>{one.attempt}</span>
              <span className="one-line">{hasNodes ? one.node_name : clock.format(Date.parse(one.started_at))}</span>
              <span className="quiet">{one.state === 'running' ? 'Running' : shownRun(one).took}</span>
            </Link>
          </li>
        ))}
      </ol>
      {found.length > shown.length && (
        <p className="quiet">and {(found.length - shown.length).toLocaleString(locale)} more</p>
      )}
    </section>
  );
}

/** Counts the attempts by their state: "3 failed, 1,997 succeeded". */
function summaryOf(attempts: readonly RecentExecution[]): string {
  const counts = new Map<string, number>();
  for (const { state } of attempts) counts.set(state, (counts.get(state) ?? 0) + 1);
  return [...counts].map(([state, count]) => `${count.toLocaleString(locale)} ${state}`).join(', ');
}
