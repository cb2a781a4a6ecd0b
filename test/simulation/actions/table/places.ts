import type { OriginType } from '../../../../src/state/runs/entrance/requests.ts';
import type { ActionName } from './actions.ts';
import type { KindName } from './kinds.ts';

/**
 * A row or column of the table that plays something, or the reason why none does. If a new origin or route can meet
 * several kinds of work, or several actions, give it a row or a column instead of a reason.
 */
type Place = ActionName | KindName | { readonly because: string };

const sameAs = (place: ActionName | KindName): Place => ({ because: `it is another way to request "${place}"` });
const onlyFor = (kind: KindName): Place => ({ because: `it only applies to "${kind}"` });
const onlyReads = { because: 'it changes nothing' };
const ofNodes = { because: 'it acts on a node, not on the work of a job' };
const noWork = { because: 'it neither starts nor ends work' };

/** The compiler requires a place for each origin. */
export const placesOfOrigins: Readonly<Record<OriginType, Place>> = {
  schedule: 'a due time',
  past_due_times: 'restore',
  parents: 'a step of a chain',
  end_of_pause: 'pause',
  delivery: 'a delivery',
  held_delivery: 'pause',
  manual: 'a manual run',
  bulk_change: sameAs('a manual run'),
  plan: 'planned runs',
  rerun: 'a backfill',
  absent_parts: { because: 'all hosts of the table are present; the twins have absent ones' },
  done: onlyFor('a step of a chain'),
  ping: 'a heartbeat',
  silence: { because: 'it only records that a heartbeat is not done' },
};

export const placesOfRoutes: Readonly<Record<string, Place>> = {
  'POST /v1/jobs': 'edit',
  'PATCH /v1/jobs': sameAs('edit'),
  'PUT /v1/jobs/:job': sameAs('edit'),
  'DELETE /v1/jobs/:job': 'delete',
  'POST /v1/jobs/:job': sameAs('a manual run'),
  'POST /v1/jobs/:job/run': 'a manual run',
  'POST /v1/jobs/:job/runs': sameAs('a manual run'),
  'POST /v1/jobs/:job/run-failed': 'repeat on failed nodes',
  'POST /v1/jobs/:job/run-failed/plan': onlyReads,
  'POST /v1/jobs/:job/toggle': sameAs('disable'),
  'POST /v1/jobs/:job/stop': 'stop',
  'POST /v1/jobs/:job/executions/:execution/stop': {
    because: 'it acts on one attempt or run, which the user has chosen',
  },
  'DELETE /v1/jobs/:job/executions': noWork,
  'POST /v1/jobs/:job/changes/:change/restore': sameAs('edit'),
  'POST /v1/jobs/:job/changes/:change/undo': 'delete',
  'POST /v1/jobs/:job/rename': 'rename',
  'POST /v1/jobs/:job/backfill': 'a backfill',
  'DELETE /v1/jobs/:job/backfill': onlyFor('a backfill'),
  'POST /v1/jobs/:job/planned-runs': sameAs('planned runs'),
  'PUT /v1/jobs/:job/planned-runs': 'planned runs',
  'PUT /v1/jobs/:job/planned-runs/:run': 'planned runs',
  'DELETE /v1/jobs/:job/planned-runs/:run': 'cancel one key',
  'DELETE /v1/jobs/:job/planned-runs': onlyFor('planned runs'),
  'POST /v1/jobs/:job/planned-retries': onlyFor('planned runs'),
  'POST /v1/jobs/:job/done': onlyFor('a step of a chain'),
  'POST /v1/jobs/:job/resume': 'resume after failures',
  'POST /v1/jobs/:job/skip': 'skip',
  'DELETE /v1/jobs/:job/skip': 'skip and resume',
  'DELETE /v1/jobs/:job/run-after-pause': 'skip the run after a pause',
  'POST /v1/jobs/:job/url': 'a delivery',
  'POST /v1/restore': 'restore',
  'POST /v1/reruns/plan': 'repeat',
  'POST /v1/reruns': 'repeat',
  'DELETE /v1/reruns/:rerun': { because: 'it only applies to the steps of one rerun' },
  'POST /v1/not-repeated-runs/dismiss': 'dismiss',
  'POST /v1/applied-jobs': noWork,
  'POST /v1/job-batches': { because: 'it only passes its requests on to their routes' },
  'POST /v1/rehearsals': onlyReads,
  'POST /v1/job-checks': onlyReads,
  'POST /v1/nodes/match': onlyReads,
  'POST /v1/forecast/plan': 'move',
  'POST /v1/bulk-changes': 'disable',
  'POST /v1/bulk-changes/preview': onlyReads,
  'POST /v1/jobs/:job/merge': onlyReads,
  'POST /v1/jobs/:job/later-steps': onlyReads,
  'POST /v1/jobs/:job/obstacles': onlyReads,
  'POST /v1/deletion-plans': onlyReads,
  'POST /v1/schedule-pauses/plan': onlyReads,
  'POST /v1/bulk-changes/:change/undo': sameAs('edit'),
  'POST /v1/schedule-pauses': 'pause',
  'DELETE /v1/schedule-pauses/:pause': 'pause',
  'POST /v1/crontabs/:node/switch': sameAs('disable'),
  'POST /v1/crontabs/:node/undo': sameAs('disable'),
  'POST /ping/:secret': sameAs('a heartbeat'),
  'POST /ping/:secret/:signal': 'a heartbeat',
  'POST /hooks/:secret': 'a delivery',
};

/** All routes below these segments of `/v1` have the same place. */
const placesOfSubjects: readonly (readonly [string, Place])[] = [
  ['members servers leave clusters keys registration-tokens pause unpause', ofNodes],
  [
    'pools calendars calendar-files secrets secrets-key vars settings',
    { because: 'it changes a setting that jobs share' },
  ],
  [
    'causes crontab-files problems notifications unheard-jobs webhooks summaries former-names tokens whoami login logout',
    noWork,
  ],
];

export function placeOf(route: string): Place | undefined {
  const [, , subject = ''] = route.split('/');
  return placesOfRoutes[route] ?? placesOfSubjects.find(([subjects]) => subjects.split(' ').includes(subject))?.[1];
}
