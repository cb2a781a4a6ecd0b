import {
  constant,
  count,
  flag,
  integer,
  named,
  objectOf,
  oneOf,
  optional,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { explainSkip } from '../../../src/state/runs/explanations/reason-texts.ts';
import { isBlocked, isLeftByPause, isStop, type Reason } from '../../../src/state/runs/reasons/reasons.ts';
import { runIdSchema } from './run-schemas.ts';

/** Due times at which a job did not run. */
export const noted = {
  state: oneOf(['missed', 'skipped']),
  from: time,
  to: time,
  count: integer(1),
  reason: text,
};

/** Why a run didn't start. */
export const explained = {
  explanation: { ...text, description: 'The reason in words for people. They may change.' },
  blocked: optional({ ...flag, description: 'True if the job did not start because of its parents.' }),
  stopped: optional({ ...flag, description: 'True if the run had started, and a user or a newer run has stopped it.' }),
  manual: optional({ ...flag, description: 'True if a user had requested the run.' }),
};

export const explainedJson = (reason: Reason) => ({
  explanation: explainSkip(reason).text,
  blocked: isBlocked(reason) || undefined,
  stopped: isStop(reason) || undefined,
  manual: reason.request !== undefined || undefined,
});

/** Stopped and skipped runs are listed with the states `failed` and `missed`. These flags tell them apart. */
export const listedMarks = {
  stopped: explained.stopped,
  skipped: optional({ ...flag, description: 'True if a pause has skipped the run.' }),
  partly_done: optional({
    ...flag,
    description: 'True if the run has succeeded, but without some parts of its parents.',
  }),
};

export const listedMarksJson = (reason: Reason | undefined) => ({
  stopped: isStop(reason) || undefined,
  skipped: isLeftByPause(reason) || undefined,
  partly_done: reason?.code === 'parts_missing' || undefined,
});

/** For objects that don't always have a reason. */
export const perhapsExplained = { ...explained, explanation: optional(explained.explanation) };

export const notedLaunchSchema = named(
  'NotedLaunch',
  objectOf({
    job: text,
    ...noted,
    ...explained,
  }),
);

export const heldLaunchSchema = named(
  'HeldLaunch',
  objectOf({
    job: text,
    state: constant('held'),
    scheduled_at: time,
    reason: text,
  }),
);

export const queuedLaunchSchema = named(
  'QueuedLaunch',
  objectOf({
    job: text,
    state: constant('queued'),
    scheduled_at: time,
    attempt: integer(1),
    run: runIdSchema,
    node: optional({
      ...text,
      description: 'Node that will run the job. Omitted if the node is only selected when the run starts.',
    }),
    since: time,
    reason: text,
  }),
);

const started = { execution: text, run: runIdSchema, scheduled_at: time };

export const lateLaunchSchema = named(
  'LateLaunch',
  objectOf({ job: text, state: constant('late'), ...started, started_at: time, late_ms: count }),
);

export const lostLaunchSchema = named('LostLaunch', objectOf({ job: text, state: constant('lost'), ...started }));
