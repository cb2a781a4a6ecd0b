import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { RunInput } from '../../../dist/api-types.d.ts';
import {
  describeObstacles,
  describeQueuedStart,
  hasObstacles,
  type Obstacles,
  obstaclesOf,
} from '../../state/runs/explanations/run-obstacles.ts';
import { request } from '../api/client.ts';
import { timeOfDay } from '../format/time-of-day.ts';
import { DialogTitle } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { createQuestion } from './question.ts';

type Permission = Pick<RunInput, 'queue' | 'anyway'>;

interface Asked {
  readonly job: string;
  readonly verb: 'Run' | 'Rerun';
  readonly obstacles: Obstacles;
  readonly answer: (permission: Permission | null) => void;
}

const question = createQuestion<Asked>();

/**
 * Offers to queue a manual run that can't start now, or would overlap another one. Returns the keys for its request, or
 * null if the user has cancelled. `nodes`: the chosen ones.
 */
async function choosePermission(
  job: string,
  isPerNode: boolean,
  nodes: readonly string[] | undefined,
): Promise<Permission | null> {
  // If this fails, the request that starts the job reports why.
  const found = await request('GET /v1/jobs/{job}/obstacles', { path: { job } }).catch(() => null);
  if (found === null || !found.body.can_queue) return {};
  const obstacles = obstaclesOf(found.body, isPerNode, nodes);
  return hasObstacles(obstacles)
    ? await new Promise((answer) => question.ask({ job, verb: 'Run', obstacles, answer }))
    : {};
}

function titleOf({ opensAt, awayNodes }: Obstacles): string {
  if (opensAt !== undefined) return 'Outside the allowed hours';
  return awayNodes.length === 0 ? 'A run is still active' : 'No node is available';
}

function describeWaiting({ opensAt, overlaps, awayNodes }: Obstacles): string {
  const conditions = [
    opensAt !== undefined && 'the hours begin',
    overlaps.length > 0 && 'the active run has ended',
    awayNodes.length > 0 && 'a node is available',
  ];
  return `Starts when ${conditions.filter(Boolean).join(' and ')}. Until then, you can stop it.`;
}

const describeAnyway = ({ overlaps }: Obstacles): string =>
  overlaps.length > 0 ? 'Starts now. Both run at the same time.' : 'Starts now, just this once.';

export function ObstacleQuestion() {
  const asked = question.useQuestion();
  if (asked === null) return null;
  const { job, verb, obstacles } = asked;
  const answer = (permission: Permission | null): void => {
    question.ask(null);
    asked.answer(permission);
  };
  const start = describeQueuedStart(obstacles, timeOfDay);
  const canStartNow = obstacles.awayNodes.length === 0;
  return (
    <Dialog className="dialog" open onClose={() => answer(null)} backdrop={<div className="backdrop" />}>
      <DialogTitle>{titleOf(obstacles)}</DialogTitle>
      <DialogDescription>
        <b>{job}</b>: {describeObstacles(obstacles, timeOfDay).join(', and ')}.
      </DialogDescription>
      <dl className="outcomes">
        <dt>
          {verb} {start}
        </dt>
        <dd>{describeWaiting(obstacles)}</dd>
        {canStartNow && (
          <>
            <dt>{verb} anyway</dt>
            <dd>{describeAnyway(obstacles)}</dd>
          </>
        )}
      </dl>
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        {canStartNow && (
          <button className="button" type="button" onClick={() => answer({ anyway: true })}>
            {verb} anyway
          </button>
        )}
        <button className="button main" type="button" data-autofocus onClick={() => answer({ queue: true })}>
          <Icon name="clock" />
          {verb} {start}
        </button>
      </div>
    </Dialog>
  );
}

/** Starts a manual run after `choosePermission`. Null if the user has cancelled. */
export async function runAfterAsking(job: string, input: RunInput = {}, isPerNode = false) {
  const nodes = input.nodes ?? (input.node ? [input.node] : undefined);
  const permission = await choosePermission(job, isPerNode, nodes);
  if (permission === null) return null;
  const body = { ...input, ...permission };
  return await request('POST /v1/jobs/{job}/run', { path: { job }, ...(Object.keys(body).length > 0 && { body }) });
}

/**
 * Repeats the latest work of a job on the nodes where it has not succeeded. Outside the job's hours, the user chooses
 * whether it waits for them. Null if the user has cancelled. `nodes`: the chosen ones, only with `per_node`.
 */
export async function rerunFailedNodes(job: string, nodes?: readonly string[]) {
  const permission = await chooseRerunPermission(job);
  if (permission === null) return null;
  const body = {
    ...(nodes !== undefined && { nodes: [...nodes] }),
    ...(permission.anyway === true && { anyway: true }),
  };
  return await request('POST /v1/jobs/{job}/run-failed', {
    path: { job },
    ...(Object.keys(body).length > 0 && { body }),
  });
}

/** A rerun waits for active runs and for absent nodes by itself, so only the hours leave a choice. */
async function chooseRerunPermission(job: string): Promise<Permission | null> {
  const found = await request('GET /v1/jobs/{job}/obstacles', { path: { job } }).catch(() => null);
  if (found?.body.opens_at === undefined) return {};
  const obstacles = { opensAt: found.body.opens_at, overlaps: [], awayNodes: [] };
  return await new Promise((answer) => question.ask({ job, verb: 'Rerun', obstacles, answer }));
}
