import { useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FromNow } from '../../components/times.tsx';
import { countText } from '../../format/formats.ts';
import { UnlessUsed } from '../settings/deletion.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section, useEmptyTitle } from '../settings/section.tsx';
import { secretValueOf } from './secret-value.ts';

/** Describes which jobs use a secret or variable. `jobs` is their number, and `job` the name of one of them. */
export function describeUsers(jobs: number, job: string | undefined): string {
  if (job === undefined) return jobs === 0 ? 'No job' : countText(jobs, 'job');
  return jobs === 1 ? job : `${jobs} jobs, such as ${job}`;
}

type Secret = Operations['GET /v1/secrets']['answer'][number];

function usersOf({ jobs, used_by: [job], webhooks: [webhook] }: Secret): string | null {
  if (webhook !== undefined) return `Webhook ${webhook}`;
  return jobs === 0 ? null : describeUsers(jobs, job);
}

async function loadUsers(name: string): Promise<string | null> {
  const secret = (await request('GET /v1/secrets')).body.find((one) => one.name === name);
  return secret === undefined ? null : usersOf(secret);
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
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/secrets',
    { versions: true },
    { concerns: ({ topic }) => topic === 'job' },
  );
  const [chosen, setChosen] = useState<Pick<Secret, 'name' | 'version'> | null>(null);

  const rows = (answer?.body ?? []).map((secret): Row => {
    const { name } = secret;
    return {
      name,
      cells: [usersOf(secret) ?? 'No job', <FromNow key="at" at={secret.changed_at} />],
      actions: [
        { verb: 'Replace', route: 'PUT /v1/secrets/{secret}', run: () => setChosen(secret) },
        {
          verb: 'Delete',
          route: 'DELETE /v1/secrets/{secret}',
          question: (
            <UnlessUsed name={name} loadUsers={() => loadUsers(name)}>
              No job uses this secret. Its value can't be restored.
            </UnlessUsed>
          ),
          run: () => request('DELETE /v1/secrets/{secret}', { path: { secret: name } }).then(renew),
        },
      ],
    };
  });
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
          useEmptyTitle('secrets'),
          'Keep passwords and keys out of scripts. Jobs get them as variables, and output masks them.',
        ]}
        add={{ label: 'New secret', route: 'PUT /v1/secrets/{secret}', run: () => setChosen({ name: '' }) }}
      />
      {chosen !== null && (
        <SecretDialog name={chosen.name} version={chosen.version} onSaved={renew} onClose={() => setChosen(null)} />
      )}
    </>
  );
}

interface DialogProps {
  /** Empty if the user chooses the name. */
  readonly name: string;
  /** Undefined for a new secret. */
  readonly version?: string | undefined;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

export const SecretDialog = ({ name, version, onSaved, onClose }: DialogProps) => (
  <FormDialog
    title={version === undefined ? 'New secret' : `Secret ${name}`}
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
      await request('PUT /v1/secrets/{secret}', {
        path: { secret },
        query: { version: version ?? 'none' },
        body: { value: secretValueOf(value) },
      });
      onSaved();
      return null;
    }}
    onClose={onClose}
  />
);
