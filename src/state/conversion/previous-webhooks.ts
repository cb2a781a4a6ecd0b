import type { Ledger } from '../machine/ledger.ts';
import type { NamedWebhook } from '../notifications/records.ts';

const withCurrentIncidentId = (template: string): string =>
  template.replaceAll(
    '{{if eq .Event "failure" "recovery" "success"}}{{printf "carillon-',
    '{{if .EndsWithSuccess}}{{printf "carillon-',
  );

/** The recipes until release 0.8 opened one incident for a missed deadline, and resolved another one. */
export const upgradeWebhook = (webhook: NamedWebhook): NamedWebhook => ({
  ...webhook,
  url: withCurrentIncidentId(webhook.url),
  body: withCurrentIncidentId(webhook.body),
});

export function upgradeStoredWebhooks({ overlay }: Ledger): void {
  const table = overlay.table('webhooks');
  const all: NamedWebhook[] = [];
  table.visit('', (_, webhook) => {
    all.push(webhook);
    return true;
  });
  for (const webhook of all) table.put(webhook.name, upgradeWebhook(webhook));
}
