import { allOptional, listOf, mapOf, objectOf, oneOf, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { isLoopbackPlace } from '../../../src/platform/loopback.ts';
import { clockChangeRules } from '../../../src/schedule/zone-table.ts';
import type { CheckContext } from '../../../src/state/jobs/checks/job-set.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { untaggedRules } from '../../../src/state/settings/records.ts';
import type { NotificationChannel } from '../../notifier/protocol.ts';
import { type Caller, mayAccessJob } from '../access/authentication.ts';
import { expectedNodesOf } from '../nodes/lost-nodes.ts';
import { taggedMembersOf } from '../nodes/member-views.ts';
import { untaggedRule } from '../server/services.ts';
import { type Checking, warningContext } from './job-warnings.ts';

export const plannedSettings = objectOf(
  allOptional({
    timezone: text,
    clock_change: oneOf(clockChangeRules),
    untagged_jobs: oneOf(untaggedRules),
    default_recipients: listOf(text),
    vars: { ...listOf(text), description: 'The names of variables.' },
    webhooks: { ...listOf(text), description: 'The names of webhooks.' },
    summaries: { ...listOf(text), description: 'The names of the summaries that are changed or deleted.' },
    pools: { ...mapOf(text), description: 'The rate of each pool that gets a size. Empty if it has none.' },
    calendars: { ...mapOf(listOf(text)), description: 'The dates of each calendar.' },
  }),
);

/**
 * Returns what the caller may know about the cluster, once these settings are stored. Secrets and variables of other teams
 * are assumed to exist. `channels` is undefined if the notifier doesn't respond.
 */
export function contextAfter(
  services: Checking,
  caller: Caller | null,
  planned: ValueOf<typeof plannedSettings>,
  channels: readonly NotificationChannel[] | undefined,
): CheckContext {
  const { state, cluster } = services;
  const mailServer = channels?.find(({ kind }) => kind === 'mail');
  const now = warningContext(services, channels && mailServer !== undefined);
  const [vars, webhooks] = [new Set(planned.vars), new Set(planned.webhooks)];
  const rates = new Map(Object.entries(planned.pools ?? {}));
  const withoutLabels = (dates: readonly string[]) => Object.fromEntries(dates.map((date) => [date, '']));
  const calendars = new Map(
    Object.entries(planned.calendars ?? {}).map(([name, dates]) => [name, withoutLabels(dates)]),
  );
  const isHidden = (name: string): boolean => !mayAccessJob(caller, name);
  const allNodes = taggedMembersOf(cluster.regionMembers()).map(({ own }) => own);
  return {
    ...now,
    rules: now.rules.withSettings({ calendars, timezone: planned.timezone, clockChange: planned.clock_change }),
    allNodes: allNodes.length === 0 ? null : allNodes,
    expectedNodes: expectedNodesOf(cluster.regionMembers()),
    untagged: () => planned.untagged_jobs ?? untaggedRule(services),
    calendarDays: (name) => calendars.get(name) ?? now.calendarDays?.(name),
    hasSize: (pool) => rates.has(pool) || now.hasSize?.(pool) === true,
    rateOf: (pool) => rates.get(pool) ?? state.get('pools', pool)?.rate ?? '',
    hasSecret: (name) => isHidden(name) || now.hasSecret?.(name) === true,
    isUnusableKey: (name) => !isHidden(name) && now.isUnusableKey?.(name) === true,
    hasVariable: (name) => vars.has(name) || isHidden(name) || now.hasVariable?.(name) === true,
    hasWebhook: (name) => webhooks.has(name) || now.hasWebhook?.(name) === true,
    hasDefaultRecipients: planned.default_recipients ? planned.default_recipients.length > 0 : now.hasDefaultRecipients,
    isMailServerRemote: mailServer !== undefined && !isLoopbackPlace(mailServer.place),
    storedJob: (name) => (isJobName(name) && !isHidden(name) ? state.job(name) : undefined),
  };
}
