import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FromNow } from '../../components/times.tsx';
import { describeUsers } from '../secrets/secrets.tsx';
import { UnlessUsed } from '../settings/deletion.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section, useEmptyTitle } from '../settings/section.tsx';

interface Chosen {
  /** Empty for a new variable. */
  readonly name: string;
  readonly value: string;
  readonly users: string;
  readonly version?: string | undefined;
}

async function loadUsers(name: string): Promise<string | null> {
  const variable = (await request('GET /v1/vars')).body.find((one) => one.name === name);
  return variable?.jobs ? describeUsers(variable.jobs, variable.used_by[0]) : null;
}

/** Manages values that several jobs share. */
export function Variables() {
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/vars',
    { versions: true },
    { concerns: ({ topic }) => topic === 'job' },
  );
  const [chosen, setChosen] = useState<Chosen | null>(null);
  const rows = (answer?.body ?? []).map(
    ({ name, value, jobs, used_by: [job], changed_at: at, version }): Row => ({
      name,
      cells: [
        <span className="code short" key="value" title={value}>
          {value}
        </span>,
        describeUsers(jobs, job),
        <FromNow key="at" at={at} />,
      ],
      actions: [
        {
          verb: 'Edit',
          route: 'PUT /v1/vars/{variable}',
          run: () =>
            setChosen({ name, value, version, users: jobs === 0 ? '' : `Used by ${describeUsers(jobs, job)}. ` }),
        },
        {
          verb: 'Delete',
          route: 'DELETE /v1/vars/{variable}',
          question: (
            <UnlessUsed name={name} loadUsers={() => loadUsers(name)}>
              No job uses this variable.
            </UnlessUsed>
          ),
          run: () => request('DELETE /v1/vars/{variable}', { path: { variable: name } }).then(renew),
        },
      ],
    }),
  );
  return (
    <>
      <Section
        id="variables"
        title="Variables"
        about="Values that several jobs share."
        columns={['Value', 'Used by', 'Changed']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={[useEmptyTitle('variables'), 'Set a host name or a path once, and use it in many jobs.']}
        add={{
          label: 'New variable',
          route: 'PUT /v1/vars/{variable}',
          run: () => setChosen({ name: '', value: '', users: '' }),
        }}
      />
      {chosen !== null && (
        <FormDialog
          title={chosen.name === '' ? 'New variable' : `Variable ${chosen.name}`}
          label="Save"
          fields={[
            {
              name: 'variable',
              label: 'Name',
              value: chosen.name,
              isFixed: chosen.name !== '',
              hint: `Parameters of jobs refer to it as \${var.NAME}`,
            },
            {
              name: 'value',
              label: 'Value',
              control: (
                <textarea
                  className="input code"
                  id="setting-value"
                  name="value"
                  rows={3}
                  defaultValue={chosen.value}
                  spellCheck={false}
                />
              ),
              hint: `${chosen.users}Applies from the next run on`,
            },
          ]}
          submit={async ({ variable = '', value: typed = '' }) => {
            // A text area turns other line breaks into line feeds.
            const value = typed === chosen.value.replace(/\r\n?/g, '\n') ? chosen.value : typed;
            await request('PUT /v1/vars/{variable}', {
              path: { variable },
              query: { version: chosen.version ?? 'none' },
              body: { value },
            });
            renew();
            return null;
          }}
          onClose={() => setChosen(null)}
        />
      )}
    </>
  );
}
