import { listOf, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { findRefusals, namesIn } from '../../../src/state/jobs/definition/job-refusals.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { clusterWarnings, type WarningContext } from '../../../src/state/jobs/definition/job-warnings.ts';
import type { Refusal } from '../../../src/state/jobs/definition/refusal.ts';
import type { JobDefinition } from '../../../src/state/jobs/records.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { liveTagsOf } from '../nodes/member-views.ts';
import { isSigningKey } from '../secrets/signing-keys.ts';
import { route } from '../server/route.ts';
import { findJob, type Services, untaggedRule } from '../server/services.ts';

export type Checking = Pick<Services, 'cluster' | 'nowMs' | 'rules' | 'secretKeys' | 'state'>;

/** Returns the facts about the cluster on which the warnings about a job depend. */
export function warningContext(services: Checking, hasMailServer: boolean | undefined): WarningContext {
  const { cluster, rules, nowMs, state } = services;
  const live = liveTagsOf(cluster.regionMembers()).all;
  return {
    rules,
    nowMs: nowMs(),
    nodes: live.length === 0 ? null : live,
    untagged: () => untaggedRule(services),
    ...namesIn(state),
    hasSecret: (name) => isJobName(name) && state.get('secrets', name) !== undefined,
    isUnusableKey: (name) => isJobName(name) && isSigningKey(services, state.get('secrets', name)) === false,
    hasVariable: (name) => isJobName(name) && state.get('variables', name) !== undefined,
    hasWebhook: (name) => state.get('webhooks', name) !== undefined,
    hasMailServer,
    hasDefaultRecipients: defaultRecipientsIn(state).length > 0,
  };
}

/** What both the refusals and the warnings of a save begin with. */
export interface Examination {
  readonly context: WarningContext;
  readonly refusals: readonly Refusal[];
}

export function examine(services: Checking, job: JobDefinition): Examination {
  const context = warningContext(services, undefined);
  return { context, refusals: findRefusals(job, context) };
}

export const listWarnings = route('GET /v1/jobs/:job/warnings', {
  id: 'listJobWarnings',
  summary: 'List what a job needs and the cluster lacks, such as a secret or a mail server.',
  access: 'viewer of the job',
  answers: {
    200: [
      'The warnings that are true now.',
      listOf(
        objectOf({
          text,
          field: { ...text, description: 'The key of the job that it is about.' },
          secret: optional({ ...text, description: 'The name of a missing secret.' }),
        }),
      ),
    ],
  },
  errors: ['job_not_found'],
  handle({ path }, services: Checking & Pick<Services, 'requests'>) {
    const job = findJob(services, path.job);
    return ({ answer }) =>
      services.requests.hasMailServer((hasMailServer) => {
        const warnings = clusterWarnings(job, warningContext(services, hasMailServer));
        answer(warnings.map((warning) => ({ text: warning.text, field: warning.field, secret: warning.secret })));
      });
  },
});
