import { isTarget } from '../state/notifications/fill-recipe.ts';
import type { NamedWebhook } from '../state/notifications/records.ts';

/** The templates of a webhook for a certain service, and the labels of the values that the user has to enter. */
export interface WebhookRecipe extends Omit<NamedWebhook, 'name'> {
  readonly service: string;
  /**
   * Label of the value that replaces `${secret}`. The value is stored as a secret, and `hint` says where to find it.
   */
  readonly secret: string;
  readonly hint: string;
  /** Label of the value that replaces `${target}`. Empty if there is none. */
  readonly target: string;
}

const recipe = (given: Pick<WebhookRecipe, 'service' | 'secret' | 'hint' | 'body'> & Partial<WebhookRecipe>) => ({
  target: '',
  url: `\${secret}`,
  headers: [],
  accepted: '',
  ...given,
});

/** Returns the service from whose recipe a webhook was made. Empty if its body is different from all recipes. */
export function serviceOf({ url, body }: Pick<NamedWebhook, 'url' | 'body'>): string {
  // Its successor accepts the same body.
  if (callsOpsgenie(url)) return 'Opsgenie';
  const fixedPartsOf = (template: string): readonly string[] => template.split(/\$\{(?:secret|target)\}/);
  const isMadeFrom = (one: WebhookRecipe): boolean => fixedPartsOf(one.body).every((part) => body.includes(part));
  return webhookRecipes.find(isMadeFrom)?.service ?? '';
}

/** Returns the recipe of a service, whose name may be in lower case, or a string that says what is wrong. */
export function chooseRecipe(service: string, target: string): WebhookRecipe | string {
  const plain = (name: string): string => name.toLowerCase().replace(/[-_ ]/g, '');
  const found = webhookRecipes.find((one) => plain(one.service) === plain(service));
  if (found === undefined)
    return `unknown service ${JSON.stringify(service)}: expected one of ${webhookRecipes.map((one) => one.service).join(', ')}`;
  if (found.target === '') return target === '' ? found : `${found.service} needs no target: remove it`;
  return isTarget(target) ? found : `${found.service} requires a target: the ${found.target}, such as -1001234567`;
}

export const opsgenieEnd = {
  date: '2027-04-05',
  successorUrl: 'https://api.atlassian.com/jsm/ops/integration',
} as const;

export const callsOpsgenie = (url: string): boolean => /^https:\/\/api\.(?:eu\.)?opsgenie\.com\//.test(url);

/** Template for the end of the output in a Markdown code block. */
const markdown = `printf "\`\`\`\\n%s\\n\`\`\`" .OutputEnd | json`;

/**
 * Returns a template for the ID of an incident. All trouble that the next success ends has the ID of the job, so the
 * recovery resolves it. Other events, such as slow runs, get no recovery. Their IDs also contain the event, because
 * an open incident hides later problems with the same ID. Job names never contain a colon, so the IDs are unique.
 */
const incidentId = (characters: number, format: 'json' | 'urlquery'): string => {
  const name = `carillon-%.${characters}s`;
  return (
    `{{if .EndsWithSuccess}}{{printf "${name}" .JobName | ${format}}}` +
    `{{else}}{{printf "${name}:%s" .JobName .Event | ${format}}}{{end}}`
  );
};

/** Jira Service Management has taken over the API of Opsgenie. */
const alertApiAt = (baseUrl: string) => ({
  url: `${baseUrl}/v2/alerts{{if not .IsProblem}}/${incidentId(490, 'urlquery')}/close?identifierType=alias{{end}}`,
  headers: [`Authorization: GenieKey \${secret}`],
  body: `{"source":"Carillon",{{if .IsProblem}}"message":{{printf "%.130s" .Headline | json}},
"alias":${incidentId(490, 'json')},"description":{{json .Message}},"entity":{{json .JobName}},
"details":{"link":{{json .Link}}}{{else}}"note":{{json .Text}}{{end}}}`,
});

/** Webhooks for common services. `docs/reference/webhooks.md` lists them, and Settings offers them. */
export const webhookRecipes: readonly WebhookRecipe[] = [
  recipe({
    service: 'Slack',
    secret: 'Webhook URL',
    hint: 'At api.slack.com/apps, create an app, turn on Incoming Webhooks, and add a webhook for your channel',
    accepted: 'ok',
    body: '{"text":{{json .SlackText}}}',
  }),
  recipe({
    service: 'Mattermost',
    secret: 'Webhook URL',
    hint: 'In the menu of your team, under Integrations, Incoming Webhooks',
    body: `{"attachments":[{"fallback":{{json .Headline}},"title":{{json .Headline}},
"color":"{{if .IsProblem}}#d0021b{{else}}#417505{{end}}"{{if .Link}},"title_link":{{json .Link}}{{end}}{{if .OutputEnd}},
"text":{{${markdown}}}{{end}}}]}`,
  }),
  recipe({
    service: 'Microsoft Teams',
    secret: 'Webhook URL',
    hint: 'In the channel, open Workflows and add "Send webhook alerts to a channel", or another workflow with the trigger "When a Teams webhook request is received". URLs at webhook.office.com are retired',
    body: `{"type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":{
"$schema":"http://adaptivecards.io/schemas/adaptive-card.json","type":"AdaptiveCard","version":"1.4","body":[
{"type":"RichTextBlock","inlines":[{"type":"TextRun","weight":"Bolder","color":"{{if .IsProblem}}Attention{{else}}Good{{end}}","text":{{json .Headline}}}]}
{{if .OutputEnd}},{"type":"RichTextBlock","inlines":[{"type":"TextRun","fontType":"Monospace","text":{{json .OutputEnd}}}]}{{end}}],
"actions":[{{if .Link}}{"type":"Action.OpenUrl","title":"Open in Carillon","url":{{json .Link}}}{{end}}]}}]}`,
  }),
  recipe({
    service: 'Telegram',
    secret: 'Bot token',
    hint: 'Create a bot with @BotFather, and add it to the chat',
    target: 'Chat ID',
    url: `https://api.telegram.org/bot\${secret}/sendMessage`,
    body: `{"chat_id":"\${target}","text":{{printf "%s\\n\\n%s" .Headline .OutputEnd | json}},
"link_preview_options":{"is_disabled":true}{{if .Link}},
"reply_markup":{"inline_keyboard":[[{"text":"Open in Carillon","url":{{json .Link}}}]]}{{end}}}`,
  }),
  recipe({
    service: 'Discord',
    secret: 'Webhook URL',
    hint: 'In the settings of the channel, under Integrations, Webhooks',
    body: `{"allowed_mentions":{"parse":[]},"embeds":[{"title":{{printf "%.250s" .Headline | json}},
"color":{{if .IsProblem}}13632027{{else}}4289797{{end}}{{if .Link}},"url":{{json .Link}}{{end}}{{if .OutputEnd}},
"description":{{${markdown}}}{{end}}}]}`,
  }),
  recipe({
    service: 'DingTalk',
    secret: 'Webhook URL',
    hint: 'Add a custom robot to the group, with the security setting "Custom keywords" and the keyword Carillon',
    accepted: '"errcode":0',
    body: `{{if .Link}}{"msgtype":"actionCard","actionCard":{"btnOrientation":"1","btns":[{"title":"Open in Carillon","actionURL":{{json .Link}}}],
{{else}}{"msgtype":"markdown","markdown":{ {{end}}
"title":{{json .Headline}},"text":{{printf "\`\`\`\\n%s\\n\\n%s\\n\`\`\`\\nCarillon" .Headline .OutputEnd | json}}}}`,
  }),
  recipe({
    service: 'Feishu',
    secret: 'Webhook URL',
    hint: 'In Feishu or Lark, add a custom bot to the group, with the keyword Carillon and without signature verification',
    accepted: '"code":0',
    body: `{"msg_type":"post","content":{"post":{"en_us":{"title":{{json .Headline}},"content":[
{{if .OutputEnd}}[{"tag":"text","text":{{json .OutputEnd}}}],{{end}}
{{if .Link}}[{"tag":"a","text":"Open in Carillon","href":{{json .Link}}}],{{end}}
[{"tag":"text","text":"Carillon"}]]}}}}`,
  }),
  recipe({
    service: 'WeCom',
    secret: 'Webhook URL',
    hint: 'Add a robot to the group, and copy its webhook URL',
    accepted: '"errcode":0',
    // A text has at most 2,048 bytes, which is too little for the output.
    body: `{"msgtype":"text","text":{"content":{{printf "%.300s\\n%s" .Headline .Link | json}}}}`,
  }),
  recipe({
    service: 'PagerDuty',
    secret: 'Integration key',
    hint: 'Add the integration "Events API v2" to your service',
    url: 'https://events.pagerduty.com/v2/enqueue',
    body: `{"routing_key":"\${secret}","dedup_key":${incidentId(200, 'json')},
"event_action":"{{if .IsProblem}}trigger{{else}}resolve{{end}}",
"payload":{"summary":{{printf "%.1000s" .Headline | json}},"source":{{or .NodeName .ReportingNode | json}},
"severity":"{{if eq .Event "late" "slow"}}warning{{else}}error{{end}}","component":{{json .JobName}},
"custom_details":{"message":{{json .Message}}}},
"client":"Carillon"{{if .Link}},"client_url":{{json .Link}}{{end}}}`,
  }),
  recipe({
    service: 'Jira Service Management',
    secret: 'API key',
    hint: 'In the operations of your team, add an integration of the type API',
    ...alertApiAt(opsgenieEnd.successorUrl),
  }),
  recipe({
    service: 'Opsgenie',
    secret: 'API key',
    hint: 'Add an integration of the type API. If your account is in the EU, change the host in the URL to api.eu.opsgenie.com',
    ...alertApiAt('https://api.opsgenie.com'),
  }),
];
