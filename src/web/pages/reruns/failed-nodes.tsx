import { useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { usePlan } from '../../api/plans.ts';
import { FollowingJobs } from '../../components/following-jobs.tsx';
import { Notice } from '../../components/notice.tsx';
import { PlanDialog } from '../../components/plan-dialog.tsx';
import { capital, countText, pairTexts } from '../../format/formats.ts';
import { hostNames } from '../crontabs/groups.ts';
import { ClosedJobs } from './closed-jobs.tsx';
import { type FailedNodes, failedNodesDialog, started } from './start.ts';

type Plan = Operations['POST /v1/jobs/{job}/run-failed/plan']['answer'];

/** Asks before the latest work of a job is repeated on the nodes where it has not succeeded. */
export function FailedNodesDialog() {
  const asked = failedNodesDialog.useQuestion();
  return asked && <Question {...asked} />;
}

function Question({ job, nodes, onStarted }: FailedNodes) {
  const [isAnyway, setAnyway] = useState(false);
  const path = { job };
  const chosen = nodes === undefined ? {} : { nodes: [...nodes] };
  const { plan, error } = usePlan(
    ['failed nodes', job, nodes],
    async (signal) => (await request('POST /v1/jobs/{job}/run-failed/plan', { path, body: chosen, signal })).body,
  );
  const close = (): void => failedNodesDialog.ask(null);
  const submit = async (): Promise<void> => {
    const body = { ...chosen, ...(isAnyway && { anyway: true }) };
    const { headers } = await request('POST /v1/jobs/{job}/run-failed', { path, body });
    const rerun = headers.get('Carillon-Rerun');
    if (rerun !== null) started.ask(Number(rerun));
    onStarted?.();
  };
  const closed = plan?.opens_at === undefined ? [] : [{ job, opensMs: Date.parse(plan.opens_at) }];
  return (
    <PlanDialog
      title={`Rerun ${job} on failed nodes?`}
      label="Rerun"
      refusal={error}
      submit={plan && submit}
      onClose={close}
    >
      {plan === undefined ? (
        error === null && <p className="quiet">Checking…</p>
      ) : (
        <PlannedWork job={job} plan={plan} />
      )}
      <ClosedJobs closed={closed} isAnyway={isAnyway} setAnyway={setAnyway} />
    </PlanDialog>
  );
}

const PlannedWork = ({ job, plan: { runs, left_out: leftOut } }: { readonly job: string; readonly plan: Plan }) => (
  <>
    <ul aria-label="Work to repeat">
      {runs.map(describeWork).map((line) => (
        <li key={line}>{line}</li>
      ))}
    </ul>
    <p>
      <FollowingJobs job={job} />
    </p>
    {leftOut.map((sentence) => (
      <Notice key={sentence}>{capital(sentence)}.</Notice>
    ))}
  </>
);

const shownNodes = 10;

function describeWork({ nodes, input: { params = {}, command, env } }: Plan['runs'][number]): string {
  const where =
    nodes.length === 0
      ? 'On a matching node'
      : `On ${countText(nodes.length, 'node')}: ${hostNames(nodes, shownNodes)}`;
  const values = [
    ...pairTexts(params),
    ...(command === undefined ? [] : [`the command ${command}`]),
    ...(env === undefined ? [] : [`the environment ${env}`]),
  ];
  return values.length === 0 ? where : `${where}, with ${values.join(', ')}`;
}
