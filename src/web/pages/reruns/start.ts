import type { Operations } from '../../../../dist/api-types.d.ts';
import { changeNow } from '../../api/bulk-changes.ts';
import { codeOf, request } from '../../api/client.ts';
import type { Selector } from '../../api/job-selection.ts';
import { createQuestion } from '../../components/question.ts';

export interface RunToStart {
  readonly job: string;
  /** The due time of the run to repeat. Undefined for a new run. */
  readonly scheduled_at?: string | undefined;
  /** Distinguishes runs with the same due time. Without it, all of them are repeated. */
  readonly id?: string | undefined;
  /** The key of a planned run or a request. It is only displayed. */
  readonly key?: string | undefined;
}

/** Runs that the user has chosen. */
export interface Chosen {
  readonly runs: readonly RunToStart[];
  /** Starts new runs, for pages that show their progress themselves. */
  readonly startNew?: (jobs: readonly string[]) => unknown;
}

/** The runs of these jobs whose work is not done. */
export interface NotDoneWork {
  readonly selector: Selector;
  readonly problem?: string | undefined;
  /** Whether only the latest run of each job is meant. */
  readonly latest?: boolean;
  /** Only the runs from before a success of their job, or only the others. */
  readonly earlier?: boolean | undefined;
  /** Number of runs that the page counts as not done, and that `earlier` leaves out. */
  readonly others?: number;
  /** The jobs on whose problem somebody is working. They aren't selected at first. */
  readonly acknowledged?: readonly string[];
}

export type Asked = Chosen | NotDoneWork;
export type Plan = Operations['POST /v1/reruns/plan']['answer'];

/** The latest work of a job on the nodes where it has not succeeded. */
export interface FailedNodes {
  readonly job: string;
  /** The chosen ones, only with `per_node`. */
  readonly nodes?: readonly string[];
  readonly onStarted?: () => void;
}

export const dialog = createQuestion<Asked>();
export const failedNodesDialog = createQuestion<FailedNodes>();
/** The ID of the latest rerun that the dialog has started. */
export const started = createQuestion<number>();

/** Returns the jobs that get a new run, instead of repeating one. */
export const newRunsOf = (asked: Asked): readonly string[] =>
  'runs' in asked ? asked.runs.filter(({ scheduled_at: at }) => at === undefined).map(({ job }) => job) : [];

function wishOf(asked: Asked) {
  if ('runs' in asked) {
    const runs = asked.runs.flatMap(({ job, scheduled_at, id }) =>
      scheduled_at === undefined ? [] : { job, scheduled_at, ...(id !== undefined && { id }) },
    );
    return { runs };
  }
  const { latest = false, problem } = asked;
  return { ...selectionOf(asked), latest, ...(problem === undefined && { not_repeated: true }) };
}

const selectionOf = ({ selector, problem, earlier }: NotDoneWork) => ({
  selector,
  ...(problem !== undefined && { problem }),
  ...(earlier !== undefined && { earlier }),
});

export const dismissalOf = (asked: Asked) => ('runs' in asked ? wishOf(asked) : selectionOf(asked));

export const loadPlan = async (asked: Asked): Promise<Plan> =>
  (
    await request('POST /v1/reruns/plan', {
      query: { fold: true },
      body: { ...wishOf(asked), new_runs: [...newRunsOf(asked)] },
    })
  ).body;

export const countRepeated = ({ steps, further_runs: further = [] }: Plan): number =>
  further.reduce((sum, { runs }) => sum + runs, steps.length);

const runNow = (names: readonly string[]): Promise<void> => changeNow('run', names);

/**
 * A job that fails every few seconds changes the plan before anybody can confirm it. The shown runs are then named one by
 * one. The server still refuses them unless they make exactly the shown plan.
 */
async function startShown(asked: Asked, plan: Plan, anyway: boolean) {
  const send = (wish: ReturnType<typeof wishOf>) =>
    request('POST /v1/reruns', {
      query: { steps: 'none', fold: true },
      body: { ...wish, plan: plan.id, ...(anyway && { anyway }) },
    });
  try {
    return await send(wishOf(asked));
  } catch (refusal) {
    if (codeOf(refusal) !== 'plan_changed' || 'runs' in asked) throw refusal;
    return await send(wishOf({ runs: plan.steps })).catch(() => Promise.reject(refusal));
  }
}

/** Starts the runs of a plan. Returns the ID of the rerun, or null if there are only new runs. */
export async function start(asked: Asked, plan: Plan, anyway = false): Promise<number | null> {
  const jobs = newRunsOf(asked);
  // If nothing can start, the server's error says why.
  const isRerun = plan.steps.length > 0 || jobs.length === 0;
  const rerun = isRerun ? await startShown(asked, plan, anyway) : null;
  if ('runs' in asked && jobs.length > 0) await (asked.startNew ?? runNow)(jobs);
  return rerun?.body.id ?? null;
}

/** Starts a single run immediately, and returns true. If the server wants its plan reviewed, this opens the dialog instead. */
export async function rerunOrAsk(asked: Asked): Promise<boolean> {
  const plan = 'runs' in asked && asked.runs.length === 1 ? await loadPlan(asked) : null;
  if (plan === null || plan.needs_review) {
    dialog.ask(asked);
    return false;
  }
  await start(asked, plan);
  return true;
}
