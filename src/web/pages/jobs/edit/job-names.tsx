import { useQuery } from '@tanstack/react-query';
import { request } from '../../../api/client.ts';
import { useTeamNames } from '../../../api/team-names.ts';
import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { type Field, ownerField, poolField } from './fields.ts';
import type { FormState } from './form-state.ts';
import { useDebounced } from './use-form.ts';

const suggested = 20;

/** Returns the names of jobs that contain the text. */
export function useJobNames(text: string): readonly string[] {
  const search = useDebounced(text);
  const { data = [] } = useQuery({
    queryKey: ['job names', search],
    queryFn: async ({ signal }) => {
      const { body } = await request('GET /v1/jobs', { query: { q: search, _start: 0, _end: suggested }, signal });
      return body.map(({ name }) => name);
    },
    gcTime: 10_000,
    placeholderData: (before) => before,
  });
  return data;
}

/** A field for a job name. It suggests existing jobs that contain the typed text. */
export function JobNames({ field, form }: { readonly field: Field; readonly form: FormState }) {
  return <FieldView field={field} form={form} suggestions={useJobNames(textAt(form.draft, field.path))} />;
}

/** A field for a pool name. It suggests existing pools and displays the limit. */
export function PoolName({ form }: { readonly form: FormState }) {
  const { data = [] } = useQuery({
    queryKey: ['pools'],
    queryFn: async ({ signal }) => (await request('GET /v1/pools', { signal })).body,
    gcTime: 10_000,
  });
  const name = textAt(form.draft, poolField.path);
  const size = data.find((pool) => pool.name === name)?.size ?? null;
  return (
    <FieldView field={poolField} form={form} suggestions={data.map((pool) => pool.name)}>
      {name !== '' && (
        <p className="quiet">
          {size === null ? (
            <>
              This pool has no limit yet. To set one: <code>carillon pools set {name} 3</code>
            </>
          ) : (
            `Limit: ${size} concurrent runs across all jobs in this pool`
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
