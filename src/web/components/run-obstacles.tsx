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
import { capital } from '../format/formats.ts';
import { timeOfDay } from '../format/time-of-day.ts';
import { DialogTitle } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { createQuestion } from './question.ts';

type Permission = Pick<RunInput, 'queue' | 'anyway'>;

interface Asked {
  readonly job: string;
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
  return hasObstacles(obstacles) ? await new Promise((answer) => question.ask({ job, obstacles, answer })) : {};
}

export function ObstacleQuestion() {
  const asked = question.useQuestion();
  if (asked === null) return null;
  const { job, obstacles } = asked;
  const answer = (permission: Permission | null): void => {
    question.ask(null);
    asked.answer(permission);
  };
  const start = describeQueuedStart(obstacles, timeOfDay);
  return (
    <Dialog className="dialog" open onClose={() => answer(null)} backdrop={<div className="backdrop" />}>
      <DialogTitle>
        Run {job} {start}?
      </DialogTitle>
      <DialogDescription render={<div />}>
        {describeObstacles(obstacles, timeOfDay).map((text) => (
          <p key={text}>{capital(text)}.</p>
        ))}
        <p className="quiet">The run can wait in a queue, where you can still stop it.</p>
      </DialogDescription>
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        {obstacles.awayNodes.length === 0 && (
          <button
            className="button"
            type="button"
            onClick={() => answer(obstacles.opensAt === undefined ? {} : { anyway: true })}
          >
            Run anyway
          </button>
        )}
        <button className="button main" type="button" data-autofocus onClick={() => answer({ queue: true })}>
          <Icon name="clock" />
          Run {start}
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
