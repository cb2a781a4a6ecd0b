import { useState } from 'react';
import { Redirect, useSearchParams } from 'wouter';
import { everyJob } from '../../api/job-selection.ts';
import { attentionRows } from '../../api/server-limits.ts';
import { HeldContext } from '../../components/action-button.tsx';
import { Notice } from '../../components/notice.tsx';
import { Segments } from '../../components/segments.tsx';
import { TeamFilter } from '../../components/team-filter.tsx';
import { useRowKeys } from '../../components/use-row-keys.ts';
import { useTeam } from '../../components/use-team.ts';
import { useTitle } from '../../components/use-title.ts';
import { withParameters } from '../../format/address.ts';
import { locale } from '../../format/formats.ts';
import { PauseButton } from '../pauses/pauses.tsx';
import { Queues } from '../runs/list/queues.tsx';
import { useAttention, useAttentionCounts, useOtherProblems, useRenewProblems, useResolvedProblems } from './count.tsx';
import { NodeProblems, Resolved } from './other-problems.tsx';
import { OutagePage } from './outage.tsx';
import { ProblemList } from './problem-list.tsx';

/** Number of rows of each group that are listed at first, and number that each click adds. */
const moreRows = 100;

/** Shows the causes of all current problems, the teams that own them, and how to solve them. */
export default function ProblemsPage() {
  const [parameters] = useSearchParams();
  // Links in notifications contain a job but no team. The job may not belong to the team that the browser remembers.
  if (parameters.has('acknowledge') && !parameters.has('owner'))
    return <Redirect to={`/problems?${parameters}&owner=`} replace />;
  return <ProblemsView />;
}

function useTab() {
  const [parameters, setParameters] = useSearchParams();
  const tab = parameters.get('tab') === 'resolved' ? 'resolved' : '';
  const select = (name: string): void => setParameters(withParameters(parameters, { tab: name }), { replace: true });
  return [tab, select] as const;
}

function ProblemsView() {
  const [tab] = useTab();
  const [team] = useTeam();
  useRowKeys();
  const [limit, setLimit] = useState(moreRows);
  const attention = useAttention(team, limit, 2_000);
  const others = useOtherProblems(team);
  const renew = useRenewProblems();
  const count = attention.answer?.body.groups.open.jobs ?? 0;
  useTitle(count === 0 ? 'Problems' : `Problems (${count.toLocaleString(locale)})`);
  // Rows of the previous team stay until those of the new one arrive.
  const [shownTeam, setShownTeam] = useState(team);
  if (shownTeam !== team && !attention.isPrevious) setShownTeam(team);
  if (attention.answer === undefined || others.answer === undefined) {
    const error = attention.error ?? others.error;
    return (
      <>
        <Head team={team} />
        {error !== null && (
          <Notice isBad title="Couldn't load the problems." action={{ label: 'Try again', run: () => void renew() }}>
            {error.message}
          </Notice>
        )}
      </>
    );
  }
  const { body } = others.answer;
  // The key creates a new list for each team. Otherwise, problems of the previous team would remain in the list, marked
  // as resolved.
  const list = (
    <ProblemList
      key={shownTeam}
      attention={attention.answer.body}
      owner={team}
      hasOthers={body.nodes.length > 0}
      renew={renew}
      showMore={limit < attentionRows ? () => setLimit(limit + moreRows) : null}
    />
  );
  if (body.no_leader_since !== null) {
    return (
      <HeldContext value="Runs can't start without a leader">
        <OutagePage since={body.no_leader_since}>{list}</OutagePage>
      </HeldContext>
    );
  }
  return (
    <>
      <Head team={team} />
      {body.settings.length > 0 && (
        <Notice title="The servers have different settings.">{body.settings.map(({ text }) => text).join('; ')}</Notice>
      )}
      {body.stopping?.map(({ node, text }) => (
        <Notice key={node}>{text}</Notice>
      ))}
      <Queues team={team} />
      {tab === 'resolved' ? (
        <Resolved owner={team} />
      ) : (
        <>
          <NodeProblems nodes={body.nodes} />
          <HeldContext value={shownTeam === team ? null : 'Loading'}>{list}</HeldContext>
        </>
      )}
    </>
  );
}

function Head({ team }: { readonly team: string }) {
  const [tab, select] = useTab();
  const resolved = useResolvedProblems(team).answer?.body;
  const tabs = [
    ['', 'Open', useAttentionCounts(team)?.groups.open.jobs],
    ['resolved', 'Resolved', resolved?.length],
  ] as const;
  return (
    <>
      <div className="head">
        <h1>Problems</h1>
        <span className="push" />
        <PauseButton selection={{ ...everyJob, owner: team }} />
      </div>
      <div className="filters">
        <Segments label="Problems" options={tabs} value={tab} onSelect={select} />
        <TeamFilter />
      </div>
    </>
  );
}
