import { sharedTexts, wordsIn } from '../foreign-jobs.ts';
import type { TrackedValue } from '../tracked-value.ts';

/** Rundeck's names for events, and the corresponding events of `notify`. */
const events = [
  ['onfailure', 'failure'],
  ['onsuccess', 'success'],
  ['onstart', 'start'],
] as const;

/** Returns the recipients for `notify.to`, each with its event. */
export function readRecipients(job: TrackedValue): readonly string[] {
  const notification = job.at('notification').essential();
  notification
    .at('onavgduration')
    .refuse('it notifies of long runs: remove this notification, and set "notify.slow_after" after the import');
  job.at('notifyAvgDurationThreshold').harmless('nobody is notified of long runs');
  const recipients = events.flatMap(([key, event]) =>
    notification
      .at(key)
      .items()
      .flatMap(recipientsOf)
      .map((recipient) => `${event}:${recipient}`),
  );
  const variable = recipients.find((recipient) => recipient.includes('${'));
  if (variable !== undefined)
    job.reject(
      `the recipient ${/\$\{[^}]*\}?/.exec(variable)} can change with each run: remove this notification, and send it from a step`,
    );
  return [...new Set(recipients)];
}

function recipientsOf(entry: TrackedValue): readonly string[] {
  if (entry.isMap && !entry.keys.some((key) => ['email', 'recipients', 'webhook', 'urls', 'plugin'].includes(key)))
    entry.report(`${entry.path} has no email, urls or plugin, so neither Rundeck nor Carillon notifies anybody`);
  entry
    .at('plugin')
    .refuse(
      'it notifies through a plugin: remove this notification, and add the same recipient to "notify" after the import',
    );
  const addresses = [entry, ...entry.at('email').items()].flatMap((email) => {
    for (const key of ['subject', 'attachLog', 'attachLogInFile', 'attachLogInline'])
      email.at(key).report('emails have the subject and the text of Carillon');
    return wordsIn(email.at('recipients').text());
  });
  const urls = [entry, ...entry.at('webhook').items()].flatMap((webhook) => {
    webhook.at('format').report(sharedTexts.webhook);
    if (webhook.at('httpMethod').text().toLowerCase() === 'get')
      webhook.reject(
        'its webhook is called with GET, but Carillon sends POST: if the receiver treats both alike, select POST',
      );
    return webhook
      .at('urls')
      .text()
      .split(/\s*,\s*/)
      .filter((url) => url !== '');
  });
  if (urls.length > 0) entry.note(sharedTexts.webhook);
  return [...addresses.map((address) => `mail:${address}`), ...urls.map((url) => `webhook:${url}`)];
}
