import { type Dispatch, type SetStateAction, useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { refuseChanged, refuseExisting } from '../settings/existing-names.ts';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import { Remove, RowButton } from '../settings/section.tsx';

type Webhook = Operations['GET /v1/webhooks']['answer'][number];
type Recipe = Operations['GET /v1/webhook-recipes']['answer'][number];

type Step =
  | { readonly type: 'choose' }
  | { readonly type: 'add'; readonly recipe: Recipe }
  /** `webhook` is null when a new webhook is created. */
  | { readonly type: 'edit'; readonly webhook: Webhook | null };

const OTHER = 'Other';
const never = { concerns: () => false };

/** Returns the name of the secret that contains the URL or key of a webhook. */
const secretOf = (webhook: string): string => `webhook-${webhook}`;

const placeOf = ({ url }: Webhook): string => /^https?:\/\/[^/${]+/.exec(url)?.[0] ?? 'A secret URL';

/** The rows and dialogs for webhooks of chats and on-call services. */
export function useWebhooks(test: (to: string) => void) {
  const { answer, error, renew } = useLiveQuery('GET /v1/webhooks', {}, never);
  const { answer: known } = useLiveQuery('GET /v1/webhook-recipes', {}, never);
  const [step, setStep] = useState<Step | null>(null);
  const rows = (answer?.body ?? []).map((webhook) => ({
    name: webhook.name,
    key: `webhook ${webhook.name}`,
    cells: ['Webhook', placeOf(webhook)],
    actions: (
      <>
        <RowButton verb="Send a test" name={`to ${webhook.name}`} run={() => test(`webhook:${webhook.name}`)} />
        <RowButton verb="Edit" name={webhook.name} run={() => setStep({ type: 'edit', webhook })} />
        <Remove verb="Delete" name={webhook.name} act={() => remove(webhook)} onDone={renew}>
          Jobs that use this webhook will no longer send notifications to it.
        </Remove>
      </>
    ),
  }));
  return {
    rows,
    error,
    add: { label: 'Add webhook', run: () => setStep({ type: 'choose' }) },
    dialog: step !== null && (
      <StepDialog key={step.type} step={step} recipes={known?.body ?? []} go={setStep} renew={renew} />
    ),
  };
}

async function remove({ name }: Webhook): Promise<void> {
  await request('DELETE /v1/webhooks/{webhook}', { path: { webhook: name } });
  // Deletes the secret that belongs to the webhook. The request fails if there is no such secret, which can be ignored.
  await request('DELETE /v1/secrets/{secret}', { path: { secret: secretOf(name) } }).catch(() => undefined);
}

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
      title="Add webhook"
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

const nameField = { name: 'name', label: 'Name', hint: 'Jobs refer to the webhook by this name' };

function AddWebhook({ recipe, renew, onClose }: FormProps & { readonly recipe: Recipe }) {
  const { service, secret, hint, target, url, headers, body, accepted } = recipe;
  const add = async ({ name = '', value = '', chat = '' }: Values): Promise<string> => {
    await refuseExisting('webhook', name);
    await request('PUT /v1/secrets/{secret}', { path: { secret: secretOf(name) }, body: { value: value.trim() } });
    const fill = (text: string): string =>
      text.replaceAll(`\${secret}`, `\${secret.${secretOf(name)}}`).replaceAll(`\${target}`, () => chat.trim());
    await request('PUT /v1/webhooks/{webhook}', {
      path: { webhook: name },
      body: { url: fill(url), headers: headers.map(fill), body: fill(body), accepted },
    });
    renew();
    return `Added. To notify ${service} about a job, add webhook:${name} to its recipients.`;
  };
  return (
    <FormDialog
      title={service}
      label="Add"
      fields={[
        nameField,
        { name: 'value', label: secret, type: 'password', hint },
        ...(target === '' ? [] : [{ name: 'chat', label: target }]),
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
  const save = async ({ name = '', url = '', headers = '', body = '', accepted = '' }: Values): Promise<null> => {
    if (webhook === null) await refuseExisting('webhook', name);
    else await refuseChanged('webhook', webhook);
    await request('PUT /v1/webhooks/{webhook}', {
      path: { webhook: name },
      body: { url, headers: linesOf(headers), body, accepted },
    });
    renew();
    return null;
  };
  const { name = '', url = '', headers = [], body = '', accepted = '' } = webhook ?? {};
  return (
    <FormDialog
      title={webhook === null ? 'New webhook' : `Webhook ${name}`}
      label="Save"
      fields={[
        { ...nameField, value: name, isFixed: webhook !== null },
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
      ]}
      submit={save}
      onClose={onClose}
    />
  );
}
