import { textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { secretsIn } from '../../../notifications/named-webhooks.ts';
import { remarks } from '../../../state/jobs/definition/remarks.ts';
import { webhookNamesIn } from '../../../state/notifications/recipients.ts';
import { describeRetiredUrl } from '../../../state/notifications/retired-urls.ts';
import { type ApiClient, listOf, objectsIn } from '../../client/api-client.ts';
import { CliError, exitCodes } from '../../program/types.ts';
import { remarkLines } from '../remark-lines.ts';
import { isDefaultRecipients, recipientsIn, type Setting, titleOf } from './file-settings.ts';
import type { SettingStep } from './plan.ts';
import { type CallerPermissions, permissionsOfCaller, storedSettings } from './stored-settings.ts';

/** Throws if the server would reject a step because of the caller's role, or because something is missing. */
export async function refuseUnstorable(
  steps: readonly SettingStep[],
  { role, jobs, hasOthers }: CallerPermissions,
  client: ApiClient,
): Promise<void> {
  const mayChangeAll = role === '' || hasOthers || (role === 'admin' && jobs === '');
  const forbidden = mayChangeAll ? [] : steps.filter(({ setting }) => setting.section !== 'vars');
  const written = steps.filter(({ isDeletion }) => !isDeletion).map(({ setting }) => setting);
  const notifying = written.filter((setting) => recipientsIn(setting).length > 0);
  const known = notifying.length === 0 ? [] : [...written, ...(await storedSettings(client, ['webhooks']))];
  const problems = [
    ...forbidden.map(({ name }) => `${name}: requires the role admin for all jobs`),
    ...(await missingSecretLines(client, written)),
    ...notifying.flatMap((setting) =>
      webhookNamesIn(recipientsIn(setting))
        .filter((webhook) => !known.some((one) => one.section === 'webhooks' && one.name === webhook))
        .map((webhook) => `${titleOf(setting)}: the webhook ${webhook} does not exist: add it to "webhooks"`),
    ),
    ...(await prunedDefaultRecipients(steps, client)).map(
      (webhook) => `--prune would delete the webhook ${webhook}, which is a default recipient: add it to the files`,
    ),
  ];
  if (problems.length > 0) throw new CliError([...problems.map(visible), 'nothing was changed'], exitCodes.refused);
}

/** Returns the webhooks that the steps delete, although they are default recipients afterwards. */
async function prunedDefaultRecipients(steps: readonly SettingStep[], client: ApiClient): Promise<readonly string[]> {
  const deleted = steps.filter(({ isDeletion, setting }) => isDeletion && setting.section === 'webhooks');
  if (deleted.length === 0) return [];
  const settings = [...steps.map(({ setting }) => setting), ...(await storedSettings(client, ['cluster']))];
  const defaults = settings.find(isDefaultRecipients);
  const used = webhookNamesIn(defaults === undefined ? [] : recipientsIn(defaults));
  return deleted.map(({ setting }) => setting.name).filter((name) => used.includes(name));
}

/** Returns the warnings and notes about the settings in files. */
export async function settingWarnings(client: ApiClient, planned: readonly Setting[]): Promise<string> {
  const retired = planned.flatMap(({ section, name, values }) => {
    const note = describeRetiredUrl([JSON.stringify(values)]);
    return remarks('retiredUrl', '', note && `${section}.${name}: ${note}`);
  });
  return remarkLines([...remarks('missingInCluster', '', await missingSecretLines(client, planned)), ...retired]);
}

/** Returns a sentence for each secret that one of these webhooks needs, but that doesn't exist. */
async function missingSecretLines(client: ApiClient, planned: readonly Setting[]): Promise<readonly string[]> {
  const needed = planned.flatMap(({ section, name, values }) => {
    const templates = { url: textOf(values, 'url'), headers: listOf(values, 'headers'), body: textOf(values, 'body') };
    return section === 'webhooks'
      ? secretsIn({ ...templates, accepted: '', sign: textOf(values, 'sign') }).map((secret) => ({ name, secret }))
      : [];
  });
  if (needed.length === 0) return [];
  const answer = await client.send({ method: 'GET', path: 'v1/secrets', about: 'secrets' });
  if (answer.status !== 200) return [];
  const stored = new Set(objectsIn(answer).map(({ name }) => name));
  // The secrets of other teams aren't listed.
  const { jobs: prefix } = await permissionsOfCaller(client);
  return needed
    .filter(({ secret }) => !stored.has(secret) && secret.startsWith(prefix))
    .map(
      ({ name, secret }) =>
        `webhook ${name}: the secret ${visible(secret)} does not exist. To create it: carillon secrets set ${visible(secret)}`,
    );
}
