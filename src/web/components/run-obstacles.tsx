import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { Operations, RunInput } from '../../../dist/api-types.d.ts';
import { describeObstacles, describeQueuedStart, type Obstacles } from '../../state/runs/explanations/run-obstacles.ts';
import { request } from '../api/client.ts';
import { allows } from '../api/offers.ts';
import { capital } from '../format/formats.ts';
import { timeOfDay } from '../format/time-of-day.ts';
import { DialogTitle } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { createQuestion } from './question.ts';

type Permission = Pick<RunInput, 'queue' | 'anyway'>;

type StartPlan = Operations['POST /v1/jobs/{job}/obstacles']['answer'];

/** Asks the server how a manual run with this input can start. */
export async function planStart(job: string, input: RunInput, signal?: AbortSignal): Promise<StartPlan> {
  const nodes = input.nodes ?? (input.node ? [input.node] : undefined);
  const body = nodes === undefined ? {} : { nodes };
  return (await request('POST /v1/jobs/{job}/obstacles', { path: { job }, body, ...(signal && { signal }) })).body;
}

export const obstaclesIn = ({ opens_at: opensAt, overlaps, away_nodes: awayNodes }: StartPlan): Obstacles => ({
  opensAt,
  overlaps,
  awayNodes,
});

interface Asked {
  readonly job: string;
  readonly plan: StartPlan;
  readonly notes: readonly string[];
  readonly answer: (permission: Permission | null) => void;
}

const question = createQuestion<Asked>();

/**
 * Asks before a manual run that can't start now, or about which the server has something to say. Returns the keys for its
 * request, or null if the user has cancelled.
 */
async function choosePermission(
  job: string,
  input: RunInput,
  seenNotes: readonly string[],
): Promise<Permission | null> {
  const plan = await planStart(job, input);
  const notes = plan.notes.filter((note) => !seenNotes.includes(note));
  if (!allows(plan, 'queue') && notes.length === 0) return {};
  return await new Promise((answer) => question.ask({ job, plan, notes, answer }));
}

export const RunNotes = ({ notes }: Pick<Asked, 'notes'>) => notes.map((note) => <p key={note}>{capital(note)}.</p>);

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
  const { job, plan, notes } = asked;
  const obstacles = obstaclesIn(plan);
  const answer = (permission: Permission | null): void => {
    question.ask(null);
    asked.answer(permission);
  };

  const start = describeQueuedStart(obstacles, timeOfDay);
  if (!allows(plan, 'queue')) {
    return (
      <Dialog className="dialog" open onClose={() => answer(null)} backdrop={<div className="backdrop" />}>
        <DialogTitle>Start an additional run of {job}?</DialogTitle>
        <DialogDescription render={<div />}>
          <RunNotes notes={notes} />
        </DialogDescription>
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          <button className="button main" type="button" onClick={() => answer({})}>
            Start an additional run
          </button>
        </div>
      </Dialog>
    );
  }
  return (
    <Dialog className="dialog" open onClose={() => answer(null)} backdrop={<div className="backdrop" />}>
      <DialogTitle>{titleOf(obstacles)}</DialogTitle>
      <DialogDescription>
        <b>{job}</b>: {describeObstacles(obstacles, timeOfDay).join(', and ')}.
      </DialogDescription>
      <RunNotes notes={notes} />
      <dl className="outcomes">
        <dt>Run {start}</dt>
        <dd>{describeWaiting(obstacles)}</dd>
        {allows(plan, 'anyway') && (
          <>
            <dt>Run anyway</dt>
            <dd>{describeAnyway(obstacles)}</dd>
          </>
        )}
      </dl>
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        {allows(plan, 'anyway') && (
          <button className="button" type="button" onClick={() => answer({ anyway: true })}>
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

/** Starts a manual run after `choosePermission`. Null if the user has cancelled. `seenNotes` aren't shown again. */
export async function runAfterAsking(job: string, input: RunInput = {}, seenNotes: readonly string[] = []) {
  const permission = await choosePermission(job, input, seenNotes);
  if (permission === null) return null;
  const body = { ...input, ...permission };
  return await request('POST /v1/jobs/{job}/run', { path: { job }, ...(Object.keys(body).length > 0 && { body }) });
}
