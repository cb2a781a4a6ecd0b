import { Redirect, useSearchParams } from 'wouter';
import { everyJob } from '../../api/job-selection.ts';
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
import { NotRepeated } from '../reruns/not-repeated.tsx';
import { Queues } from '../runs/list/queues.tsx';
import { Acknowledged } from './acknowledge.tsx';
import { countOf, useProblems, useRenewProblems } from './count.tsx';
import { CausesContext, NotDoneTable } from './not-done.tsx';
import { NodeProblems, Resolved } from './other-problems.tsx';
import { OutagePage } from './outage.tsx';
import { ProblemList } from './problem-list.tsx';

/** Names of lists that were part of this page in earlier releases. They are now on the Runs page. */
const movedLists: readonly (string | null)[] = ['running', 'waiting', 'skipped'];

/** Shows the causes of all current problems, the teams that own them, and how to solve them. */
export default function ProblemsPage() {
  const [parameters] = useSearchParams();
  const state = parameters.get('state');
  if (movedLists.includes(state)) return <Redirect to={`/runs?result=${state}`} replace />;
  // Links in notifications contain a job but no team. The job may not belong to the team that the browser remembers.
  if (parameters.has('acknowledge') && !parameters.has('owner'))
    return <Redirect to={`/problems?${parameters}&owner=`} replace />;
  return <ProblemsView />;
}

const tabs = [
  ['', 'Open'],
  ['acknowledged', 'Acknowledged'],
  ['resolved', 'Resolved'],
] as const;

function useTab() {
  const [parameters, setParameters] = useSearchParams();
  const [tab] = tabs.find(([name]) => name === parameters.get('tab')) ?? tabs[0];
  const select = (name: string): void => setParameters(withParameters(parameters, { tab: name }), { replace: true });
  return [tab, select] as const;
}

function ProblemsView() {
  const [tab] = useTab();
  const [team] = useTeam();
  useRowKeys();
  const { answer, isPrevious, error } = useProblems(2_000, team);
  const renew = useRenewProblems();
  const count = answer === undefined ? 0 : countOf(answer.body);
  useTitle(count === 0 ? 'Problems' : `Problems (${count.toLocaleString(locale)})`);
  if (answer === undefined) {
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
  const { body } = answer;
  // The key creates a new list for each team. Otherwise, problems of the previous team would remain in the list, marked
  // as resolved.
  const list = <ProblemList key={`${team} ${isPrevious}`} problems={body} owner={team} renew={renew} />;
  if (body.no_leader_since !== null) {
    return (
      <HeldContext value="Runs can't start without a leader">
        <OutagePage since={body.no_leader_since} open={body.open.causes}>
          {list}
        </OutagePage>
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
      <div className="columns single">
        <div className="stack">
          {tab === '' && (
            <div>
              <NodeProblems nodes={body.nodes} />
              <section aria-labelledby="open">
                <h2 className="only-reader" id="open">
                  Open problems
                </h2>
                <HeldContext value={isPrevious ? 'Loading' : null}>{list}</HeldContext>
              </section>
            </div>
          )}
          {tab === 'acknowledged' && (
            <Acknowledged causes={body.causes.filter(({ acknowledged }) => acknowledged !== null)} renew={renew} />
          )}
          {tab === 'resolved' && <Resolved owner={team} />}
          <CausesContext value={body.causes}>
            <NotRepeated scope={{ owner: team }} List={NotDoneTable} />
          </CausesContext>
        </div>
      </div>
    </>
  );
}

function Head({ team }: { readonly team: string }) {
  const [tab, select] = useTab();
  return (
    <div className="head wraps tabbed">
      <h1>Problems</h1>
      <Segments label="Problems" options={tabs} value={tab} onSelect={select} />
      <span className="push" />
      <TeamFilter />
      <PauseButton selection={{ ...everyJob, owner: team }} />
    </div>
  );
}
