import { useState } from 'react';
import { Link, useSearchParams } from 'wouter';
import type { JobNode, NodeGroup } from '../../../../../../dist/api-types.d.ts';
import { ActionButton } from '../../../../components/action-button.tsx';
import { Problem, Select } from '../../../../components/dialog-parts.tsx';
import { Icon } from '../../../../components/icon.tsx';
import { SearchField } from '../../../../components/search-field.tsx';
import { State, StateIcon } from '../../../../components/state.tsx';
import { useAttempt } from '../../../../components/use-attempt.ts';
import { withParameters } from '../../../../format/address.ts';
import { locale } from '../../../../format/formats.ts';
import { runPath } from '../../../../format/job-state.ts';
import { minuteWords } from '../../../../format/time-of-day.ts';
import { Pages, pageLength } from '../../../runs/list/pages.tsx';
import { historyPath, type NodeQuery, runOnNodes, shownNodeStates, useJobNodes } from './use-nodes.ts';

const filters = [
  ['', 'All nodes'],
  ['failing', 'Failing'],
  ['1h', 'No success for an hour'],
  ['24h', 'No success for a day'],
  ['48h', 'No success for 2 days'],
  ['168h', 'No success for a week'],
] as const;

function queryOf(filter: string, search: string): NodeQuery {
  const named = search === '' ? {} : { q: search };
  if (filter === '') return named;
  return filter === 'failing' ? { ...named, failing: true } : { ...named, no_success_since: filter };
}

/** Answers on which nodes a job fails, and why. */
export function NodeTable({ job }: { readonly job: string }) {
  const [parameters, setParameters] = useSearchParams();
  const [filter, search] = [parameters.get('nodes') ?? '', parameters.get('find') ?? ''];
  const set = (values: Record<string, string>): void =>
    setParameters((before) => withParameters(before, values), { replace: true });
  const query = queryOf(filter, search.trim());
  const { answer, error } = useJobNodes(job, { ...query, _end: 0 });
  return (
    <section className="card" aria-label="Nodes">
      <div className="section-head flows">
        <h2>Nodes</h2>
        <span className="push" />
        <Select aria-label="Show nodes" value={filter} options={filters} onChange={(nodes) => set({ nodes })} />
        <SearchField label="Find a node" placeholder="Find a node" value={search} onChange={(find) => set({ find })} />
      </div>
      {answer !== undefined && answer.body.total > 0 && (
        <NodeGroups job={job} groups={answer.body.groups} query={query} />
      )}
      {answer?.body.total === 0 && <p className="quiet foot">No node matches.</p>}
      <Problem error={error?.message ?? null} />
    </section>
  );
}

interface GroupsProps {
  readonly job: string;
  readonly groups: readonly NodeGroup[];
  /** The filters with which the groups were loaded. */
  readonly query: NodeQuery;
}

export function NodeGroups({ groups, ...others }: GroupsProps) {
  return (
    <table className="lined groups">
      <thead>
        <tr>
          <th>Latest result</th>
          <th className="time-column">Since</th>
          <th className="time-column">Last success</th>
          <th className="time-column">
            <span className="only-reader">Actions</span>
          </th>
        </tr>
      </thead>
      {groups.map((group) => (
        <Group key={group.id} group={group} {...others} />
      ))}
    </table>
  );
}

type GroupProps = Omit<GroupsProps, 'groups'> & { readonly group: NodeGroup };

function Group({ job, group, query }: GroupProps) {
  const { id, state, title, count, names, since, last_success: success } = group;
  const [isChosen, setChosen] = useState<boolean | null>(null);
  const { attempt, error, isBusy } = useAttempt();
  // Whoever searches for a node wants to see it.
  const isOpen = isChosen ?? query.q !== undefined;
  const ofGroup = { ...query, group: id };
  return (
    <tbody>
      <tr>
        <td className="lead">
          <div className="group">
            <StateIcon state={shownNodeStates[state]} />
            <b>{count.toLocaleString(locale)}</b>
            <div>
              <button className="opener" type="button" aria-expanded={isOpen} onClick={() => setChosen(!isOpen)}>
                {title}
                <Icon name="right" />
              </button>
              <p className="quiet">{names}</p>
              <Problem error={error} />
            </div>
          </div>
        </td>
        <td data-label="Since">{since !== null && minuteWords(since)}</td>
        <td data-label="Last success">
          {success === null ? state !== 'new' && <State state="never" label="Never" /> : minuteWords(success)}
        </td>
        <td className="act">
          {group.actions.map((action) => (
            <ActionButton
              key={action}
              of={group}
              action={action}
              className="button"
              disabled={isBusy}
              onClick={() => attempt(() => runOnNodes(job, ofGroup, action))}
            >
              {action === 'run' ? 'Run now' : 'Rerun'}
              <span className="only-reader">: {title}</span>
            </ActionButton>
          ))}
          {(state === 'away' || state === 'cordoned') && (
            <Link className="button plain" href="/nodes">
              View nodes
            </Link>
          )}
        </td>
      </tr>
      {isOpen && (
        <tr className="inside">
          <td colSpan={4}>
            <Example node={group.example} />
            <Members job={job} query={ofGroup} />
          </td>
        </tr>
      )}
    </tbody>
  );
}

function Example({ node: { job, node, execution, failures_in_row: failures, last_failure: failure } }: NodeProps) {
  if (execution === undefined) return null;
  const line = failures === 0 ? '' : (failure?.line ?? '');
  return (
    <div className={line === '' ? 'tail none' : 'tail'}>
      {line !== '' && <pre>{line}</pre>}
      <Link className="link" href={runPath(job, execution)}>
        Log of {node}
      </Link>
    </div>
  );
}

function Members({ job, query }: Pick<GroupProps, 'job' | 'query'>) {
  const [page, setPage] = useState(0);
  const { answer } = useJobNodes(job, { ...query, _start: page * pageLength, _end: (page + 1) * pageLength });
  return (
    <>
      <ul className="each">
        {answer?.body.nodes.map((node) => (
          <Member key={node.node} node={node} />
        ))}
      </ul>
      <Pages page={page} total={answer?.body.total ?? 0} show={setPage} />
    </>
  );
}

interface NodeProps {
  readonly node: JobNode;
}

function Member({ node }: NodeProps) {
  const { job, state, absence, execution, failures_in_row: failures, last_success: success } = node;
  const failed = failures === 1 ? 'once' : `${failures.toLocaleString(locale)} in a row`;
  const worked = success === null ? 'no success yet' : `succeeded ${minuteWords(success.at).replace('Today', 'at')}`;
  return (
    <li>
      <Link className="link one-line" href={historyPath(node)} title={`History on ${node.node}`}>
        {node.node}
      </Link>
      <span className="quiet one-line">
        {state === 'failed' ? failed : worked}
        {state === 'failed' && absence !== undefined && `, ${absence}`}
      </span>
      {execution !== undefined && (
        <Link className="link" href={runPath(job, execution)}>
          Log<span className="only-reader">: {node.node}</span>
        </Link>
      )}
    </li>
  );
}
