import { useState } from 'react';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { allows } from '../../api/offers.ts';
import { Progress } from '../../components/progress.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section } from '../settings/section.tsx';

/** Manages pools, which limit the number of concurrent attempts of several jobs. */
export function Pools() {
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/pools',
    { versions: true, actions: true },
    { concerns: ({ topic }) => topic === 'execution' || topic === 'job', restMs: 2_000 },
  );
  const [chosen, setChosen] = useState<{
    readonly name: string;
    readonly size: number | null;
    readonly rate: string;
    readonly version?: string | undefined;
  } | null>(null);
  const rows = (answer?.body ?? []).map(
    ({ name, size, rate = '', jobs, running, waiting, version, actions }): Row => ({
      name,
      cells: [
        size === null ? (
          `${running}, no limit`
        ) : (
          <span className="load" key="load">
            <Progress share={running / size} label={`${running} of ${size}`} isFull={running >= size} />
            <span>
              {running} <span className="quiet">of {size}</span>
            </span>
          </span>
        ),
        waiting === 0 ? 'None' : waiting,
        jobs,
        rate || 'No limit',
      ],
      actions: [
        { verb: 'Edit', route: 'PUT /v1/pools/{pool}', run: () => setChosen({ name, size, rate, version }) },
        allows({ actions }, 'remove') && {
          verb: 'Remove',
          route: undefined,
          question: 'Its jobs then run without this limit.',
          run: () => request('DELETE /v1/pools/{pool}', { path: { pool: name } }).then(renew),
        },
      ],
    }),
  );
  return (
    <>
      <Section
        id="pools"
        title="Pools"
        about="Limit how many attempts use a resource at once."
        columns={['Running', 'Waiting', 'Jobs', 'Rate']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={['No pools yet', 'Protect a database or an API: jobs in a pool take turns.']}
        add={{
          label: 'New pool',
          route: 'PUT /v1/pools/{pool}',
          run: () => setChosen({ name: '', size: null, rate: '' }),
        }}
      />
      {chosen !== null && (
        <FormDialog
          title={chosen.name === '' ? 'New pool' : `Pool ${chosen.name}`}
          label="Save"
          fields={[
            {
              name: 'pool',
              label: 'Name',
              value: chosen.name,
              isFixed: chosen.name !== '',
              hint: 'Jobs refer to the pool by this name',
            },
            { name: 'size', label: 'Concurrency limit', type: 'number', value: String(chosen.size ?? '') },
            {
              name: 'rate',
              label: 'Rate',
              value: chosen.rate,
              isOptional: true,
              hint: 'How many attempts may start, such as 5/s, 100/m or 1000/h',
            },
          ]}
          submit={async ({ pool = '', size, rate = '' }) => {
            await request('PUT /v1/pools/{pool}', {
              path: { pool },
              query: { version: chosen.version ?? 'none' },
              body: { size: Number(size), rate: rate.trim() },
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
