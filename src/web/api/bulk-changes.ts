import type { Operations } from '../../../dist/api-types.d.ts';
import { countText } from '../format/formats.ts';
import { request } from './client.ts';

/** A change that affects several jobs. The server continues to process it even if the page in the browser is closed. */
export type BulkChange = Operations['GET /v1/bulk-changes']['answer'][number];
type Request = Operations['POST /v1/bulk-changes']['body'];
/** New values of settings, as in a job. Null removes a setting. */
export type JobPatch = NonNullable<NonNullable<Request>['settings']>;

/** How often the progress of a bulk change is requested, in ms. No event reports that the change is complete. */
const pollMs = 100;

type Progress = (change: BulkChange) => void;

/** Changes several jobs with a single request, and waits until the server has handled all of them. */
export const changeJobs = async (body: Request, progress: Progress): Promise<BulkChange> =>
  complete((await request('POST /v1/bulk-changes', { body })).body, progress);

/** For callers that show no progress. Throws if the server has refused the change for a job. */
export async function changeNow(action: 'run' | 'enable' | 'disable', names: readonly string[]): Promise<void> {
  const { refusal } = await changeJobs({ action, names: [...names] }, () => undefined);
  if (refusal !== null) throw new Error(refusal);
}

/** Undoes a bulk change, except for jobs that someone has changed since then. */
export const undoChange = async (change: string, progress: Progress): Promise<BulkChange> =>
  complete((await request('POST /v1/bulk-changes/{change}/undo', { path: { change } })).body, progress);

const latestChanges = async (): Promise<readonly BulkChange[]> => (await request('GET /v1/bulk-changes')).body;

async function complete(begun: BulkChange, progress: Progress): Promise<BulkChange> {
  let change: BulkChange | undefined = begun;
  while (change?.complete === false) {
    await new Promise((done) => setTimeout(done, pollMs));
    change = (await latestChanges()).find(({ id }) => id === begun.id);
    if (change !== undefined) progress(change);
  }
  return change ?? { ...begun, complete: true };
}

const participles = {
  enable: 'enabled',
  disable: 'disabled',
  run: 'run',
  delete: 'deleted',
  restore: 'restored',
  change: 'changed',
  revert: 'restored',
} as const satisfies Record<BulkChange['action'], string>;

export const participleOf = ({ action }: Pick<BulkChange, 'action'>): string => participles[action];

/**
 * Describes a change, for example "3 jobs disabled", "3 jobs changed: retries" or, for a single job named report, "report
 * deleted".
 */
export function changeWords({ jobs, names = [], changed, action, settings = [] }: BulkChange): string {
  const what = names.length === 1 ? jobs : countText(changed, 'job');
  const which = action === 'change' ? `: ${settings.join(', ').replaceAll('_', ' ')}` : '';
  return `${what} ${participles[action]}${which}`;
}
