import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FromNow } from '../../components/times.tsx';
import { refuseExisting } from '../settings/existing-names.ts';
import { FormDialog } from '../settings/form-dialog.tsx';
import { Section } from '../settings/section.tsx';
import { secretValueOf } from './secret-value.ts';

/** Describes which jobs use a secret or variable. `jobs` is their number, and `job` the name of one of them. */
export function describeUsers(jobs: number, job: string | undefined): string {
  if (job === undefined) return 'No job';
  return jobs === 1 ? job : `${jobs} jobs, such as ${job}`;
}

/** A field for a value that can have several lines. Its characters are hidden, as in a password field. */
const SecretValue = () => (
  <textarea
    className="input code secret-value"
    id="setting-value"
    name="value"
    rows={3}
    required
    autoComplete="off"
    spellCheck={false}
  />
);

/** Manages secrets. It shows their names and which jobs use them, but never their values. */
export function Secrets() {
  const { answer, error, renew } = useLiveQuery('GET /v1/secrets', {}, { concerns: ({ topic }) => topic === 'job' });
  /** Name of the secret in the dialog. Empty for a new one. */
  const [chosen, setChosen] = useState<string | null>(null);
  const rows = (answer?.body ?? []).map(({ name, jobs, used_by: [job], webhooks: [webhook], changed_at: at }) => ({
    name,
    cells: [webhook === undefined ? describeUsers(jobs, job) : `Webhook ${webhook}`, <FromNow key="at" at={at} />],
    actions: [
      { verb: 'Replace', run: () => setChosen(name) },
      jobs === 0 &&
        webhook === undefined && {
          verb: 'Delete',
          question: "No job uses this secret. Its value can't be restored.",
          run: () => request('DELETE /v1/secrets/{secret}', { path: { secret: name } }).then(renew),
        },
    ],
  }));
  return (
    <>
      <Section
        id="secrets"
        title="Secrets"
        about="Values can be replaced, but not read."
        columns={['Used by', 'Changed']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={[
          'No secrets yet',
          'Keep passwords and keys out of scripts. Jobs get them as variables, and output masks them.',
        ]}
        add={{ label: 'New secret', run: () => setChosen('') }}
      />
      {chosen !== null && (
        <SecretDialog name={chosen} isNew={chosen === ''} onSaved={renew} onClose={() => setChosen(null)} />
      )}
    </>
  );
}

interface DialogProps {
  /** Empty if the user chooses the name. */
  readonly name: string;
  readonly isNew: boolean;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export const SecretDialog = ({ name, isNew, onSaved, onClose }: DialogProps) => (
  <FormDialog
    title={isNew ? 'New secret' : `Secret ${name}`}
    label="Save"
    fields={[
      {
        name: 'secret',
        label: 'Name',
        value: name,
        isFixed: name !== '',
        hint: 'Jobs refer to the secret by this name',
      },
      { name: 'value', label: 'Value', control: <SecretValue />, hint: 'Used from the next run on' },
    ]}
    submit={async ({ secret = '', value = '' }) => {
      if (isNew) await refuseExisting('secret', secret);
      await request('PUT /v1/secrets/{secret}', { path: { secret }, body: { value: secretValueOf(value) } });
      onSaved();
      return null;
    }}
    onClose={onClose}
  />
);
