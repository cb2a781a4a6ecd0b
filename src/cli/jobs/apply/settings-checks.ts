import { visible } from '../../../encoding/visible-text.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { CliError, exitCodes } from '../../program/types.ts';
import { missingSecretLines } from '../job-notes.ts';
import type { SettingStep } from './plan.ts';
import { webhooksIn } from './settings-plan.ts';
import { type CallerPermissions, storedSettings } from './stored-settings.ts';

/** Throws if the server would reject a step because of the caller's role, or because something is missing. */
export async function refuseUnstorable(
  steps: readonly SettingStep[],
  { role, jobs, hasOthers }: CallerPermissions,
  client: ApiClient,
): Promise<void> {
  const mayChangeAll = role === '' || hasOthers || (role === 'admin' && jobs === '');
  const forbidden = mayChangeAll ? [] : steps.filter(({ setting }) => setting.section !== 'vars');
  const written = steps.filter(({ isDeletion }) => !isDeletion).map(({ setting }) => setting);
  const summaries = written.filter(({ section }) => section === 'summaries');
  const known = summaries.length === 0 ? [] : [...written, ...(await storedSettings(client, ['webhooks']))];
  const problems = [
    ...forbidden.map(({ name }) => `${name}: requires the role admin for all jobs`),
    ...(await missingSecretLines(client, written)),
    ...summaries.flatMap(({ name, values }) =>
      webhooksIn(values.to)
        .filter((webhook) => !known.some((one) => one.section === 'webhooks' && one.name === webhook))
        .map((webhook) => `summary ${name}: the webhook ${webhook} does not exist: add it to "webhooks"`),
    ),
  ];
  if (problems.length > 0) throw new CliError([...problems.map(visible), 'nothing was changed'], exitCodes.refused);
}
