import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { FromNow } from '../../components/times.tsx';
import { describeUsers } from '../secrets/secrets.tsx';
import { refuseExisting } from '../settings/existing-names.ts';
import { FormDialog } from '../settings/form-dialog.tsx';
import { Section } from '../settings/section.tsx';

interface Chosen {
  /** Empty for a new variable. */
  readonly name: string;
  readonly value: string;
  readonly users: string;
}

/** Manages values that several jobs share. */
export function Variables() {
  const { answer, error, renew } = useLiveQuery('GET /v1/vars', {}, { concerns: ({ topic }) => topic === 'job' });
  const [chosen, setChosen] = useState<Chosen | null>(null);
  const rows = (answer?.body ?? []).map(({ name, value, jobs, used_by: [job], changed_at: at }) => ({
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
        run: () => setChosen({ name, value, users: jobs === 0 ? '' : `Used by ${describeUsers(jobs, job)}. ` }),
      },
      jobs === 0 && {
        verb: 'Delete',
        question: 'No job uses this variable.',
        run: () => request('DELETE /v1/vars/{variable}', { path: { variable: name } }).then(renew),
      },
    ],
  }));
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
        none={['No variables yet', 'Set a host name or a path once, and use it in many jobs.']}
        add={{ label: 'New variable', run: () => setChosen({ name: '', value: '', users: '' }) }}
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
              value: chosen.value,
              isOptional: true,
              hint: `${chosen.users}Applies from the next run on`,
            },
          ]}
          submit={async ({ variable = '', value = '' }) => {
            if (chosen.name === '') await refuseExisting('variable', variable);
            await request('PUT /v1/vars/{variable}', { path: { variable }, body: { value } });
            renew();
            return null;
          }}
          onClose={() => setChosen(null)}
        />
      )}
    </>
  );
}
