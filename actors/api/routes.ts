import { listOf, objectOf, optional, text } from '../../src/encoding/json-schema.ts';
import { accessRoutes } from './access/access.ts';
import { activityRoutes } from './access/activity.ts';
import { auditRoutes } from './access/audit.ts';
import { accessRules, mayUse } from './access/authentication.ts';
import { loginRoutes } from './access/login.ts';
import { tokenRoutes } from './access/tokens.ts';
import { backupRoutes } from './backups/backup.ts';
import { takeOverRoutes } from './backups/take-over.ts';
import { calendarRoutes } from './calendars/calendars.ts';
import { importPlanRoutes } from './crontabs/import-plan.ts';
import { crontabRoutes } from './crontabs/routes.ts';
import { arrivalRoutes } from './inbound/arrivals.ts';
import { hookRoutes } from './inbound/hooks.ts';
import { jobUrlRoutes } from './inbound/job-urls.ts';
import { pingRoutes } from './inbound/pings.ts';
import { appliedJobRoutes } from './jobs/applied-jobs.ts';
import { batchRoutes } from './jobs/batches.ts';
import { bulkChangeRoutes } from './jobs/bulk-changes.ts';
import { deletedJobRoutes } from './jobs/deleted-jobs.ts';
import { deletionPlanRoutes } from './jobs/deletion-plan.ts';
import { jobActionRoutes } from './jobs/job-actions.ts';
import { jobChangeRoutes } from './jobs/job-changes.ts';
import { jobFileSchemaRoutes } from './jobs/job-file-schema.ts';
import { jobNameRoutes } from './jobs/job-names.ts';
import { jobVersionRoutes } from './jobs/job-versions.ts';
import { jobRoutes } from './jobs/jobs.ts';
import { latestJobChangeRoutes } from './jobs/latest-job-changes.ts';
import { jobNodeRoutes } from './jobs/nodes/routes.ts';
import { orphanedPlanRoutes } from './jobs/orphaned-plans.ts';
import { rehearsalRoutes } from './jobs/rehearsals.ts';
import { setCheckRoutes } from './jobs/set-checks.ts';
import { allowListRoutes } from './nodes/allow-lists.ts';
import { cordonRoutes } from './nodes/cordons.ts';
import { drainRoutes } from './nodes/drains.ts';
import { encryptionKeyRoutes } from './nodes/encryption-keys.ts';
import { nodeLoadRoutes } from './nodes/load.ts';
import { memberRoutes } from './nodes/members.ts';
import { nodeListRoutes } from './nodes/node-list.ts';
import { nodeMatchRoutes } from './nodes/node-matches.ts';
import { nodeWorkRoutes } from './nodes/node-work.ts';
import { outboundAgentRoutes } from './nodes/outbound-agents.ts';
import { registrationTokenRoutes } from './nodes/registration-tokens.ts';
import { serverRoutes } from './nodes/servers.ts';
import { statusRoutes } from './nodes/status.ts';
import { channelRoutes } from './notifications/channels.ts';
import { recipientRoutes } from './notifications/recipients.ts';
import { runSummaryRoutes } from './notifications/run-summaries.ts';
import { webhookRoutes } from './notifications/webhooks.ts';
import { comparisonRoutes } from './outputs/comparison.ts';
import { outputRoutes } from './outputs/output.ts';
import { outputLineRoutes } from './outputs/output-lines.ts';
import { outputSearchRoutes } from './outputs/output-search.ts';
import { storedOutputRoutes } from './outputs/stored-outputs.ts';
import { schedulePauseRoutes } from './pauses/schedule-pauses.ts';
import { submissionPauseRoutes } from './pauses/submission-pause.ts';
import { poolRoutes } from './pools/pools.ts';
import { acknowledgementRoutes } from './problems/acknowledgements.ts';
import { attentionRoutes } from './problems/attention/routes.ts';
import { problemAccountRoutes } from './problems/problem-account.ts';
import { problemRoutes } from './problems/routes.ts';
import { backfillRoutes } from './reruns/backfill.ts';
import { dismissRoutes } from './reruns/dismiss.ts';
import { markDoneRoutes } from './reruns/mark-done.ts';
import { notDoneRoutes } from './reruns/not-done.ts';
import { rerunRoutes } from './reruns/reruns.ts';
import { failedNodeRoutes } from './reruns/run-failed.ts';
import { attemptRoutes } from './runs/attempts.ts';
import { busyRoutes } from './runs/busy.ts';
import { chainRoutes } from './runs/chains.ts';
import { dayRoutes } from './runs/days.ts';
import { laterStepRoutes } from './runs/later-steps.ts';
import { launchRoutes } from './runs/launches.ts';
import { nightRoutes } from './runs/nights/routes.ts';
import { obstacleRoutes } from './runs/obstacles.ts';
import { plannedRunListRoutes } from './runs/planned-run-lists.ts';
import { plannedRunRoutes } from './runs/planned-runs.ts';
import { plannedWorkRoutes } from './runs/planned-work.ts';
import { runReportRoutes } from './runs/report/routes.ts';
import { runDetailRoutes } from './runs/run-details.ts';
import { runRoutes } from './runs/runs.ts';
import { statsRoutes } from './runs/stats.ts';
import { stopRoutes } from './runs/stop-job.ts';
import { queueRoutes } from './runs/wait-queues.ts';
import { whyRoutes } from './runs/why/routes.ts';
import { agendaRoutes } from './schedules/agenda-routes.ts';
import { forecastRoutes } from './schedules/forecast-routes.ts';
import { loadRoutes } from './schedules/load-routes.ts';
import { previewRoutes } from './schedules/preview.ts';
import { keyFileRoutes } from './secrets/key-file.ts';
import { secretRoutes } from './secrets/secrets.ts';
import { eventRoutes } from './server/events/routes.ts';
import { metricsRoutes } from './server/metrics.ts';
import { openApiText } from './server/openapi-document.ts';
import { pageRoutes } from './server/pages.ts';
import { type Route, route } from './server/route.ts';
import { settingRoutes } from './settings/settings.ts';
import { variableRoutes } from './variables/variables.ts';

const object = { type: 'object' } as const;

const getOpenApi = route('GET /v1/openapi.json', {
  id: 'getOpenApi',
  tag: 'default',
  summary: 'Get this OpenAPI document.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'OpenAPI 3.1.',
      objectOf({
        openapi: { type: 'string', pattern: '^3\\.1\\.' },
        info: object,
        servers: optional(listOf(object)),
        paths: object,
        components: object,
      }),
    ],
  },
  handle:
    ({ call }) =>
    () =>
      call.json(200, openApiText(routes)),
});

const getAllowedRoutes = route('GET /v1/allowed-routes', {
  id: 'getAllowedRoutes',
  tag: 'access',
  summary: 'List the routes that the caller may use. For those about one job, see its `actions`.',
  access: 'viewer',
  needsCurrentState: false,
  answers: { 200: ['The routes, such as `PUT /v1/pools/{pool}`.', listOf(text)] },
  handle: ({ caller }): readonly string[] =>
    routes
      .filter(({ access }) => accessRules[access].jobs !== 'named' && mayUse(caller, access))
      .map(({ method, pattern }) => `${method} ${pattern.replace(/:(\w+)/g, '{$1}')}`),
});

/** All routes. `docs/api/routes.md` is generated from their declarations. */
export const routes: readonly Route[] = [
  ...pageRoutes,
  ...metricsRoutes,
  ...statusRoutes,
  ...memberRoutes,
  ...outboundAgentRoutes,
  ...registrationTokenRoutes,
  ...drainRoutes,
  ...serverRoutes,
  ...nodeLoadRoutes,
  ...nodeListRoutes,
  ...nodeMatchRoutes,
  ...cordonRoutes,
  ...allowListRoutes,
  ...nodeWorkRoutes,
  ...jobRoutes,
  ...submissionPauseRoutes,
  ...runRoutes,
  ...obstacleRoutes,
  ...laterStepRoutes,
  ...failedNodeRoutes,
  ...jobChangeRoutes,
  ...jobVersionRoutes,
  ...deletionPlanRoutes,
  ...appliedJobRoutes,
  ...deletedJobRoutes,
  ...orphanedPlanRoutes,
  ...jobNameRoutes,
  ...jobFileSchemaRoutes,
  ...jobActionRoutes,
  ...latestJobChangeRoutes,
  ...whyRoutes,
  ...dayRoutes,
  ...jobNodeRoutes,
  ...backfillRoutes,
  ...busyRoutes,
  ...plannedRunRoutes,
  ...plannedWorkRoutes,
  ...plannedRunListRoutes,
  ...attemptRoutes,
  ...stopRoutes,
  ...comparisonRoutes,
  ...crontabRoutes,
  ...importPlanRoutes,
  ...outputRoutes,
  ...outputLineRoutes,
  ...storedOutputRoutes,
  ...outputSearchRoutes,
  ...backupRoutes,
  ...takeOverRoutes,
  ...rerunRoutes,
  ...markDoneRoutes,
  ...notDoneRoutes,
  ...dismissRoutes,
  ...rehearsalRoutes,
  ...setCheckRoutes,
  ...batchRoutes,
  ...runReportRoutes,
  ...runDetailRoutes,
  ...chainRoutes,
  ...nightRoutes,
  ...statsRoutes,
  ...launchRoutes,
  ...queueRoutes,
  ...problemRoutes,
  ...attentionRoutes,
  ...problemAccountRoutes,
  ...acknowledgementRoutes,
  ...previewRoutes,
  ...forecastRoutes,
  ...agendaRoutes,
  ...loadRoutes,
  ...encryptionKeyRoutes,
  ...poolRoutes,
  ...calendarRoutes,
  ...bulkChangeRoutes,
  ...schedulePauseRoutes,
  ...secretRoutes,
  ...keyFileRoutes,
  ...variableRoutes,
  ...channelRoutes,
  ...recipientRoutes,
  ...webhookRoutes,
  ...runSummaryRoutes,
  ...jobUrlRoutes,
  ...arrivalRoutes,
  ...pingRoutes,
  ...hookRoutes,
  ...settingRoutes,
  ...eventRoutes,
  ...tokenRoutes,
  ...auditRoutes,
  ...activityRoutes,
  ...accessRoutes,
  ...loginRoutes,
  getAllowedRoutes,
  getOpenApi,
];
