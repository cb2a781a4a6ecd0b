import { useQuery } from '@tanstack/react-query';
import { useLocation } from 'wouter';
import type { Member } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { Notice } from '../../components/notice.tsx';
import { countText, locale } from '../../format/formats.ts';
import { isLive, isOutbound, isServer, statusOf } from '../../format/member.ts';
import { type RowAction, RowActions } from '../settings/row-actions.tsx';

interface Props {
  readonly node: Member;
  /** Whether this is the only server that is online. */
  readonly isLastServer: boolean;
  /** Whether the node counts towards the majority of servers. */
  readonly isVoter: boolean;
  /** Called after the node was changed. */
  readonly onDone: () => void;
  /** On the page of the node, cordoning has its own place, and all other actions are in the menu. */
  readonly isMenuOnly?: boolean;
}

export function NodeActions(props: Props) {
  const { node, isMenuOnly = false } = props;
  const [, navigate] = useLocation();
  const schedule = `/schedule?node=${encodeURIComponent(node.Name)}&frequent=true`;
  const actions = [
    isLive(node) && !isMenuOnly && cordoning(node, props.onDone),
    ...departures(props),
    { verb: 'View its schedule', needs: 'viewer', run: () => navigate(schedule) } as const,
  ];
  return <RowActions name={node.Name} actions={actions} isMenuOnly={isMenuOnly} />;
}

/** Lets the node start no new runs, or start them again. It needs no confirmation, because another click undoes it. */
export function cordoning({ Name: node, cordon }: Member, onDone: () => void): RowAction {
  const path = { node };
  if (cordon !== undefined) {
    const run = () => request('DELETE /v1/members/{node}/cordon', { path }).then(onDone);
    return { verb: 'Uncordon', needs: 'operator', isExpected: true, run };
  }
  const run = () => request('POST /v1/members/{node}/cordon', { path }).then(onDone);
  return {
    verb: 'Cordon',
    needs: 'operator',
    hint: 'A cordoned node starts no new runs. Its active runs continue.',
    run,
  };
}

/** The actions with which a node leaves the cluster, or stays after all. */
function departures({ node, isLastServer, isVoter, onDone }: Props): readonly (RowAction | false)[] {
  const path = { node: node.Name };
  const revoke: RowAction = {
    verb: 'Remove',
    isExpected: true,
    run: () => request('DELETE /v1/members/{node}', { path }).then(onDone),
    question: (
      <>
        <p>
          The host is disconnected at once, stops its active runs, and its key is revoked. Long outputs that it has kept
          can no longer be downloaded in full. To use it again, add it with a new token.
        </p>
        <LostJobs node={node.Name} />
      </>
    ),
  };
  if (isLive(node)) {
    const run = () => request('POST /v1/members/{node}/drain', { path }).then(onDone);
    const question = <DrainQuestion node={node.Name} isLastServer={isLastServer} />;
    return [{ verb: 'Drain', run, question }, isOutbound(node) && revoke];
  }
  if (statusOf(node) === 'restarting') return [];
  if (node.statusText === 'leaving' && !isServer(node)) {
    const run = () => request('DELETE /v1/members/{node}/drain', { path }).then(onDone);
    return [{ verb: 'Stop draining', isExpected: true, run }];
  }
  if (isOutbound(node)) return [revoke];
  if (!isVoter || node.statusText === 'leaving') return [];
  const run = () => request('DELETE /v1/servers/{server}', { path: { server: node.Name } }).then(onDone);
  const question =
    "The server no longer counts towards the majority. Do this only if it won't come back. If it does, it joins the cluster again.";
  return [{ verb: 'Remove', isExpected: true, run, question }];
}

function DrainQuestion({ node, isLastServer }: { readonly node: string; readonly isLastServer: boolean }) {
  if (isLastServer) {
    return (
      <p>
        This is the last server. When it has stopped, no jobs start, nothing can be changed and this page is
        unavailable, until you start the server again on its machine.
      </p>
    );
  }
  return (
    <>
      <p>
        The node starts no new runs. When its active runs have finished, it leaves the cluster and stops. To use it
        again, start it on its machine.
      </p>
      <LostJobs node={node} />
    </>
  );
}

/** Maximum number of affected jobs that are named when the user is asked to confirm draining a node. */
const shownLostJobs = 5;

/** Returns the jobs that only this node can run. Null if there are none, or if they aren't known yet. */
export function useLostJobs(
  node: string,
): { readonly total: number; readonly title: string; readonly names: string } | null {
  const { data } = useQuery({
    queryKey: ['lost jobs', node],
    queryFn: async ({ signal }) => (await request('GET /v1/members/{node}/drain', { path: { node }, signal })).body,
    gcTime: 0,
  });
  if (data === undefined || data.total === 0) return null;
  const { total, jobs } = data;
  const shown = jobs.slice(0, shownLostJobs);
  const more = total > shown.length ? ` and ${(total - shown.length).toLocaleString(locale)} more` : '';
  return {
    total,
    title: `${countText(total, 'job')} can't run on any other node:`,
    names: shown.join(', ') + more,
  };
}

/** Warns about jobs that only this node can run. */
function LostJobs({ node }: { readonly node: string }) {
  const lost = useLostJobs(node);
  return lost === null ? null : <Notice title={lost.title}>{lost.names}</Notice>;
}
