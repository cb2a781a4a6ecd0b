import { useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FormDialog, type Values } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';

type Summary = Operations['GET /v1/summaries']['answer'][number];

/** `summary` is null when a new one is created. */
type Step =
  | { readonly type: 'edit'; readonly summary: Summary | null }
  | { readonly type: 'send'; readonly name: string };

/** The rows and dialogs for daily messages about all runs. */
export function useSummaries() {
  const { answer, error, renew } = useLiveQuery('GET /v1/summaries', { versions: true }, { concerns: () => false });
  const [step, setStep] = useState<Step | null>(null);
  const rows = (answer?.body ?? []).map((summary): Row => {
    const { name, at, since, timezone, owner, to } = summary;
    return {
      name,
      key: `summary ${name}`,
      detail: <small>{`${owner === '' ? 'All jobs' : `Jobs of ${owner}`}, since ${since || at}`}</small>,
      cells: [`${at} ${timezone}`.trim(), to.join(', ')],
      actions: [
        { verb: 'Send now', route: 'POST /v1/summaries/{summary}/send', run: () => setStep({ type: 'send', name }) },
        { verb: 'Edit', route: 'PUT /v1/summaries/{summary}', run: () => setStep({ type: 'edit', summary }) },
        {
          verb: 'Delete',
          route: 'DELETE /v1/summaries/{summary}',
          question: 'Its recipients will no longer get this summary.',
          run: () => request('DELETE /v1/summaries/{summary}', { path: { summary: name } }).then(renew),
        },
      ],
    };
  });
  const close = (): void => setStep(null);
  const dialog = (
    <>
      {step?.type === 'edit' && <EditSummary summary={step.summary} renew={renew} onClose={close} />}
      {step?.type === 'send' && (
        <FormDialog
          title="Send now"
          label="Send"
          fields={[{ name: 'name', label: 'Summary of the runs until now', value: step.name, isFixed: true }]}
          submit={async ({ name = '' }) => {
            const sent = await request('POST /v1/summaries/{summary}/send', { path: { summary: name } });
            return `Delivered:\n\n${sent.body.text}`;
          }}
          onClose={close}
        />
      )}
    </>
  );
  return {
    rows,
    isLoading: answer === undefined,
    error,
    dialog,
    add: {
      label: 'New summary',
      route: 'PUT /v1/summaries/{summary}' as const,
      run: () => setStep({ type: 'edit', summary: null }),
    },
  };
}

interface EditProps {
  readonly summary: Summary | null;
  readonly renew: () => void;
  readonly onClose: () => void;
}

function EditSummary({ summary, renew, onClose }: EditProps) {
  const save = async ({
    name = '',
    at = '',
    since = '',
    timezone = '',
    owner = '',
    to = '',
  }: Values): Promise<null> => {
    const recipients = to.split(/[\s,]+/).filter((text) => text !== '');
    await request('PUT /v1/summaries/{summary}', {
      path: { summary: name },
      query: { version: summary?.version ?? 'none' },
      body: { at, since, timezone, owner, to: recipients },
    });
    renew();
    return null;
  };
  const { name = '', at = '07:30', since = '18:00', timezone = '', owner = '', to = [] } = summary ?? {};
  const optional = { isOptional: true } as const;
  return (
    <FormDialog
      title={summary === null ? 'New summary' : `Summary ${name}`}
      label="Save"
      fields={[
        { name: 'name', label: 'Name', value: name, isFixed: summary !== null },
        { name: 'at', label: 'Sent at', value: at, hint: 'Every day at this time' },
        { ...optional, name: 'since', label: 'Runs since', value: since, hint: 'Leave empty for the last 24 hours' },
        {
          ...optional,
          name: 'timezone',
          label: 'Time zone',
          value: timezone,
          hint: 'Such as Europe/Berlin. Leave empty for the default time zone',
        },
        { ...optional, name: 'owner', label: 'Jobs of', value: owner, hint: 'An owner. Leave empty for all jobs' },
        {
          name: 'to',
          label: 'To',
          value: to.join(', '),
          hint: 'Email addresses, or chats such as webhook:NAME and slack:URL',
        },
      ]}
      submit={save}
      onClose={onClose}
    />
  );
}
