import { useQuery } from '@tanstack/react-query';
import { request } from '../../../api/client.ts';
import { useJobNames } from '../../../api/job-names.ts';
import { useTeamNames } from '../../../api/team-names.ts';
import { useDebounced } from '../../../components/use-debounced.ts';
import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { type Field, ownerField, poolField } from './fields.ts';
import type { FormState } from './form-state.ts';

/** A field for a job name. It suggests existing jobs that contain the typed text. */
export function JobNames({ field, form }: { readonly field: Field; readonly form: FormState }) {
  const search = useDebounced(textAt(form.draft, field.path));
  return <FieldView field={field} form={form} suggestions={useJobNames(search)} />;
}

/** A field for a pool name. It suggests existing pools and displays the limit. */
export function PoolName({ form }: { readonly form: FormState }) {
  const { data } = useQuery({
    queryKey: ['pools'],
    queryFn: async ({ signal }) => (await request('GET /v1/pools', { signal })).body,
    gcTime: 10_000,
  });
  const name = textAt(form.draft, poolField.path);
  const size = data?.find((pool) => pool.name === name)?.size ?? null;
  return (
    <FieldView field={poolField} form={form} suggestions={data?.map((pool) => pool.name) ?? []}>
      {name !== '' && data !== undefined && (
        <p className="quiet">
          {size === null ? (
            <>
              This pool has no limit yet. To set one: <code>carillon pools set {name} 3</code>
            </>
          ) : (
            `Limit: ${size} concurrent attempts across all jobs in this pool`
          )}
        </p>
      )}
    </FieldView>
  );
}

/** A field for the team that is responsible for the job. It suggests the teams of other jobs. */
export function OwnerName({ form }: { readonly form: FormState }) {
  return <FieldView field={ownerField} form={form} suggestions={useTeamNames()} />;
}
