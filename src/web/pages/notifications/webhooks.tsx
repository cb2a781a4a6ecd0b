import { type Dispatch, type SetStateAction, useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { fillRecipe, isTarget, secretOfChannel } from '../../../state/notifications/fill-recipe.ts';
import { isWebhookName, webhookNamesIn } from '../../../state/notifications/recipients.ts';
import { codeOf, request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { usePlan } from '../../api/plans.ts';
import { Consequences } from '../../components/confirm.tsx';
import { isWebPage } from '../../format/web-page.ts';
import { hostNames } from '../crontabs/groups.ts';
import { FormDialog, type SettingField, type Values } from '../settings/form-dialog.tsx';
import type { RowAction } from '../settings/row-actions.tsx';
import { type Channel, changeDefaultRecipients, useDefaultRecipients, useRenewChannels } from './channels.ts';

type Webhook = Operations['GET /v1/webhooks']['answer'][number];
type Recipe = Operations['GET /v1/webhook-recipes']['answer'][number];

type Step =
  | { readonly type: 'choose' }
  | { readonly type: 'add'; readonly recipe: Recipe }
  /** `webhook` is null when a new webhook is created. */
  | { readonly type: 'edit'; readonly webhook: Webhook | null };

const OTHER = 'Other';
const never = { concerns: () => false };

const placeholderOf = (webhook: string): string => `\${secret.${secretOfChannel(webhook)}}`;

const hasOwnSecret = ({ name, url, headers, body }: Webhook): boolean =>
  [url, ...headers, body].some((template) => template.includes(placeholderOf(name)));

const serverOf = ({ url }: Webhook): string => /^https?:\/\/[^/${]+/.exec(url)?.[0] ?? '';

/** The buttons and dialogs for the webhooks of chats and on-call services. */
export function useWebhooks() {
  const { answer, error } = useLiveQuery('GET /v1/webhooks', { versions: true }, never);
  const { answer: known } = useLiveQuery('GET /v1/webhook-recipes', {}, never);
  const renew = useRenewChannels();
  const [step, setStep] = useState<Step | null>(null);
  const webhookOf = ({ kind, name }: Channel): Webhook | undefined =>
    kind === 'named_webhook' ? answer?.body.find((one) => one.name === name) : undefined;
  const placeOf = (channel: Channel): string => {
    const webhook = webhookOf(channel);
    return webhook === undefined ? '' : serverOf(webhook);
  };
  const actionsOf = (channel: Channel): readonly RowAction[] => {
    const webhook = webhookOf(channel);
    if (webhook === undefined) return [];
    return [
      { verb: 'Edit', route: 'PUT /v1/webhooks/{webhook}', run: () => setStep({ type: 'edit', webhook }) },
      {
        verb: 'Delete',
        route: 'DELETE /v1/webhooks/{webhook}',
        question: <Users webhook={webhook.name} />,
        run: () => remove(webhook).then(renew),
      },
    ];
  };
  return {
    placeOf,
    actionsOf,
    error,
    add: { label: 'New channel', route: 'PUT /v1/webhooks/{webhook}' as const, run: () => setStep({ type: 'choose' }) },
    dialog: step !== null && (known !== undefined || step.type === 'edit') && (
      <StepDialog key={step.type} step={step} recipes={known?.body ?? []} go={setStep} renew={renew} />
    ),
  };
}

const loadUsers = async (webhook: string) =>
  (await request('GET /v1/webhooks/{webhook}/users', { path: { webhook } })).body;

function Users({ webhook }: { readonly webhook: string }) {
  return (
    <Consequences of={usePlan(['webhook users', webhook], () => loadUsers(webhook))}>
      {({ jobs, job_count: count, summaries, is_default: isDefault }) => (
        <>
          {count > 0 && (
            <p>
              These jobs will no longer send alerts to it: <b>{hostNames(jobs, jobs.length, count)}</b>.
            </p>
          )}
          {summaries.length > 0 && (
            <p>
              These summaries will no longer reach it: <b>{summaries.join(', ')}</b>.
            </p>
          )}
          {count + summaries.length === 0 && <p>No job or summary names this channel.</p>}
          {isDefault && <p>It is also removed from the default recipients.</p>}
        </>
      )}
    </Consequences>
  );
}

async function remove(webhook: Webhook): Promise<void> {
  const { name } = webhook;
  const { is_default: isDefault } = await loadUsers(name);
  if (isDefault) await changeDefaultRecipients((all) => all.filter((to) => !webhookNamesIn([to]).includes(name)));
  await request('DELETE /v1/webhooks/{webhook}', { path: { webhook: name } });
  if (hasOwnSecret(webhook)) await removeSecret(name);
}

/** The secret stays if a job or another channel uses it. */
const removeSecret = (name: string): Promise<unknown> =>
  request('DELETE /v1/secrets/{secret}', { path: { secret: secretOfChannel(name) } }).catch(() => undefined);

interface StepProps {
  readonly step: Step;
  readonly recipes: readonly Recipe[];
  readonly go: Dispatch<SetStateAction<Step | null>>;
  readonly renew: () => void;
}

function StepDialog({ step, recipes, go, renew }: StepProps) {
  const close = (): void => go(null);
  switch (step.type) {
    case 'choose':
      return <ChooseService recipes={recipes} go={go} />;
    case 'add':
      return <AddWebhook recipe={step.recipe} renew={renew} onClose={close} />;
    default:
      return <EditWebhook webhook={step.webhook} renew={renew} onClose={close} />;
  }
}

function ChooseService({ recipes, go }: Pick<StepProps, 'recipes' | 'go'>) {
  const names = [...recipes.map(({ service }) => service), OTHER];
  return (
    <FormDialog
      title="New channel"
      label="Continue"
      fields={[
        {
          name: 'service',
          label: 'Service',
          value: names[0] ?? OTHER,
          options: Object.fromEntries(names.map((name) => [name, name])),
        },
      ]}
      submit={async ({ service }) => {
        const recipe = recipes.find((each) => each.service === service);
        go(recipe === undefined ? { type: 'edit', webhook: null } : { type: 'add', recipe });
        return null;
      }}
      // This is also called after `submit`, which has already opened the next dialog. That dialog must remain open.
      onClose={() => go((current) => (current?.type === 'choose' ? null : current))}
    />
  );
}

interface FormProps {
  readonly renew: () => void;
  readonly onClose: () => void;
}

const nameField = { name: 'name', label: 'Name', hint: 'Lower-case letters, digits, - and _' };

/** A new channel can become a default recipient. This is proposed while there is none. */
function useDefaultOffer(): SettingField {
  const isFirst = useDefaultRecipients()?.length === 0;
  return { name: 'isDefault', label: 'Send it the alerts of all jobs that have no recipients', isChecked: isFirst };
}

function checkName(name: string): void {
  if (!isWebhookName(name)) throw new Error('The name must consist of lower-case letters, digits, - and _');
}

const makeDefault = (name: string): Promise<void> => changeDefaultRecipients((all) => [...all, `webhook:${name}`]);

/** Stores the URL or key of a webhook. `url`: the template of its URL, which may consist of just this secret. */
async function storeSecret(
  name: string,
  typed: string,
  url: string,
  query: { readonly version?: 'none' } = {},
): Promise<void> {
  const value = typed.trim();
  if (url === placeholderOf(name) && !isWebPage(value)) throw new Error('The URL must begin with https:// or http://');
  await request('PUT /v1/secrets/{secret}', { path: { secret: secretOfChannel(name) }, query, body: { value } });
}

function AddWebhook({ recipe, renew, onClose }: FormProps & { readonly recipe: Recipe }) {
  const { service, secret, hint, target } = recipe;
  const add = async ({ name = '', value = '', chat = '', isDefault }: Values): Promise<string> => {
    checkName(name);
    if (target !== '' && !isTarget(chat.trim()))
      throw new Error(`${target} must consist of letters, digits, @, - and _`);
    const body = fillRecipe(recipe, name, chat.trim());
    await storeSecret(name, value, body.url, { version: 'none' }).catch((error: unknown) => {
      if (codeOf(error) !== 'entry_changed') throw error;
      throw new Error(
        `A channel with this name, or the secret ${secretOfChannel(name)}, already exists. Choose another name`,
      );
    });
    await request('PUT /v1/webhooks/{webhook}', { path: { webhook: name }, query: { version: 'none' }, body }).catch(
      async (error: unknown) => {
        // Otherwise, the next try would be refused.
        await removeSecret(name);
        throw error;
      },
    );
    if (isDefault !== undefined) await makeDefault(name);
    renew();
    const use =
      isDefault === undefined
        ? 'Select it in the form of a job'
        : 'Jobs without recipients now send their alerts to it';
    return `Added ${name}. ${use}. To check that alerts arrive, send a test.`;
  };
  return (
    <FormDialog
      title={service}
      label="Add"
      fields={[
        nameField,
        { name: 'value', label: secret, type: 'password', hint },
        ...(target === '' ? [] : [{ name: 'chat', label: target }]),
        useDefaultOffer(),
      ]}
      submit={add}
      onClose={onClose}
    />
  );
}

interface LinesProps {
  readonly name: string;
  readonly rows: number;
  readonly value: string;
}

const Lines = ({ name, rows, value }: LinesProps) => (
  <textarea
    className="input code"
    id={`setting-${name}`}
    name={name}
    rows={rows}
    defaultValue={value}
    spellCheck={false}
  />
);

const linesOf = (text: string): string[] => text.split('\n').filter((line) => line.trim() !== '');

function EditWebhook({ webhook, renew, onClose }: FormProps & { readonly webhook: Webhook | null }) {
  const save = async (values: Values): Promise<null> => {
    const { name = '', url = '', headers = '', body = '', accepted = '', secret = '', isDefault } = values;
    checkName(name);
    await request('PUT /v1/webhooks/{webhook}', {
      path: { webhook: name },
      query: { version: webhook?.version ?? 'none' },
      body: { url, headers: linesOf(headers), body, accepted, sign: webhook?.sign ?? '' },
    });
    if (secret !== '') await storeSecret(name, secret, url);
    if (isDefault !== undefined) await makeDefault(name);
    renew();
    return null;
  };
  const { name = '', url = '', headers = [], body = '', accepted = '' } = webhook ?? {};
  const offer = useDefaultOffer();
  const hasSecret = webhook !== null && hasOwnSecret(webhook);
  const newSecret: SettingField = {
    name: 'secret',
    label: url === placeholderOf(name) ? 'New webhook URL' : 'New key',
    type: 'password',
    isOptional: true,
    hint: 'Leave empty to keep the stored one',
  };
  return (
    <FormDialog
      title={webhook === null ? 'New channel' : `Channel ${name}`}
      label="Save"
      fields={[
        { ...nameField, value: name, isFixed: webhook !== null },
        ...(hasSecret ? [newSecret] : []),
        { name: 'url', label: 'URL', value: url, hint: `\${secret.NAME} inserts a secret, also in the other fields` },
        {
          name: 'headers',
          label: 'Headers, one per line',
          control: <Lines name="headers" rows={2} value={headers.join('\n')} />,
        },
        {
          name: 'body',
          label: 'Body',
          control: <Lines name="body" rows={8} value={body} />,
          hint: 'A template. Leave empty to send the default JSON',
        },
        {
          name: 'accepted',
          label: 'Response contains',
          value: accepted,
          isOptional: true,
          hint: 'Only for services that report errors with status 200',
        },
        ...(webhook === null ? [offer] : []),
      ]}
      submit={save}
      onClose={onClose}
    />
  );
}
