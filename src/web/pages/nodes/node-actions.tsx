import { useLocation } from 'wouter';
import type { ListedNode, Operations } from '../../../../dist/api-types.d.ts';
import { codeOf, request } from '../../api/client.ts';
import { usePlan } from '../../api/plans.ts';
import { Consequences } from '../../components/confirm.tsx';
import { Notice } from '../../components/notice.tsx';
import { countText, locale } from '../../format/formats.ts';
import { type RowAction, RowActions } from '../settings/row-actions.tsx';

type NodeAction = ListedNode['actions'][number];

interface Props {
  readonly node: string;
  /** Those that the server offers. */
  readonly actions: readonly NodeAction[];
  /** Called after the node was changed. */
  readonly onDone: () => void;
  /** On the page of the node, cordoning has its own place, and all other actions are in the menu. */
  readonly isMenuOnly?: boolean;
}

export const isCordoning = (action: NodeAction): boolean => action === 'cordon' || action === 'uncordon';

export function NodeActions({ node, actions, onDone, isMenuOnly = false }: Props) {
  const [, navigate] = useLocation();
  const schedule = `/schedule?node=${encodeURIComponent(node)}&frequent=true`;
  const view = { verb: 'View its schedule', route: undefined, isMinor: true, run: () => navigate(schedule) };
  const shown = actions.filter((action) => !isMenuOnly || !isCordoning(action));
  return (
    <RowActions
      name={node}
      actions={[...shown.map((action) => rowActionOf(action, node, onDone)), view]}
      isMenuOnly={isMenuOnly}
    />
  );
}

export function rowActionOf(action: NodeAction, node: string, onDone: () => void): RowAction {
  const path = { node };
  const remove = () => request('DELETE /v1/members/{node}', { path });
  const removal = (words: string) => ({
    verb: 'Remove',
    isExpected: true,
    question: <RemovalQuestion node={node}>{words}</RemovalQuestion>,
  });
  const all: Readonly<Record<NodeAction, Omit<RowAction, 'route'>>> = {
    // It needs no confirmation, because another click undoes it.
    cordon: {
      verb: 'Cordon',
      hint: 'A cordoned node starts no new runs. Its active runs continue.',
      run: () => request('POST /v1/members/{node}/cordon', { path }),
    },
    uncordon: { verb: 'Uncordon', isExpected: true, run: () => request('DELETE /v1/members/{node}/cordon', { path }) },
    drain: {
      verb: 'Drain',
      question: <DrainQuestion node={node} />,
      run: () => request('POST /v1/members/{node}/drain', { path }),
    },
    stop_draining: {
      verb: 'Stop draining',
      isExpected: true,
      run: () => request('DELETE /v1/members/{node}/drain', { path }),
    },
    revoke: {
      ...removal(
        'The host is disconnected at once, stops its active runs, and its key is revoked. Long outputs that it has kept can no longer be downloaded in full. To use it again, add it with a new token.',
      ),
      run: remove,
    },
    remove: {
      ...removal(
        "The node no longer owes its part of any run. Do this only if it won't come back. If it does, it joins the cluster again.",
      ),
      run: remove,
    },
    remove_server: {
      ...removal(
        "The server no longer counts towards the majority. Do this only if it won't come back. If it does, it joins the cluster again.",
      ),
      run: () =>
        request('DELETE /v1/servers/{server}', { path: { server: node } })
          .catch(unlessWithoutVote)
          .then(remove),
    },
  };
  const { run, ...others } = all[action];
  return { ...others, route: undefined, run: () => Promise.resolve(run()).then(onDone) };
}

function unlessWithoutVote(error: unknown): void {
  if (codeOf(error) !== 'server_not_found') throw error;
}

function DrainQuestion({ node }: { readonly node: string }) {
  const lost = useDrainPlan(node);
  if (lost.plan?.is_last_server !== true)
    return (
      <LostJobs node={node}>
        The node starts no new runs. When its active runs have finished, it leaves the cluster and stops. To use it
        again, start it on its machine.
      </LostJobs>
    );
  return (
    <Consequences of={lost}>
      {() => (
        <p>
          This is the last server. When it has stopped, no jobs start, nothing can be changed and this page is
          unavailable, until you start the server again on its machine.
        </p>
      )}
    </Consequences>
  );
}

/** Maximum number of affected jobs that are named. */
const shownLostJobs = 5;

/** Names the jobs that only one node can run. Null if there are none. */
export function describeLostJobs({ total, jobs }: Operations['GET /v1/members/{node}/drain']['answer']) {
  if (total === 0) return null;
  const shown = jobs.slice(0, shownLostJobs);
  const more = total > shown.length ? ` and ${(total - shown.length).toLocaleString(locale)} more` : '';
  return { total, title: `${countText(total, 'job')} can't run on any other node:`, names: shown.join(', ') + more };
}

const useDrainPlan = (node: string) =>
  usePlan(
    ['drain', node],
    async (signal) => (await request('GET /v1/members/{node}/drain', { path: { node }, signal })).body,
  );

interface QuestionProps {
  readonly node: string;
  /** What the action does. */
  readonly children: string;
}

function LostJobs({ node, children }: QuestionProps) {
  return (
    <>
      <p>{children}</p>
      <Consequences of={useDrainPlan(node)}>{(plan) => <LostJobsNotice plan={plan} />}</Consequences>
    </>
  );
}

function LostJobsNotice({ plan }: { readonly plan: Parameters<typeof describeLostJobs>[0] }) {
  const lost = describeLostJobs(plan);
  return lost && <Notice title={lost.title}>{lost.names}</Notice>;
}

/** Also names the work that the node would leave undone. */
function RemovalQuestion({ node, children }: QuestionProps) {
  const asked = usePlan(['removal', node], async (signal) => {
    const [drain, work] = await Promise.all([
      request('GET /v1/members/{node}/drain', { path: { node }, signal }),
      request('GET /v1/members/{node}/work', { path: { node }, signal }),
    ]);
    return { lost: drain.body, owed: work.body.owed };
  });
  return (
    <>
      <p>{children}</p>
      <Consequences of={asked}>
        {({ lost, owed }) => (
          <>
            <LostJobsNotice plan={lost} />
            {owed.total > 0 && (
              <Notice title={`${countText(owed.total, 'run')} not done:`}>
                {[...new Set(owed.rows.map(({ job }) => job))].join(', ')}. After the removal, work that no other node
                can do is no longer listed.
              </Notice>
            )}
          </>
        )}
      </Consequences>
    </>
  );
}
