import { useQuery } from '@tanstack/react-query';
import { request } from '../../../api/client.ts';
import { DocLink } from '../../../components/doc-link.tsx';
import { valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { recipientsField } from './fields.ts';
import type { FormState } from './form-state.ts';

/** The recipients of notifications. Existing webhooks can be added with a click. */
export function Recipients({ form }: { readonly form: FormState }) {
  const { data } = useQuery({
    queryKey: ['recipients'],
    queryFn: async ({ signal }) => (await request('GET /v1/recipients', { signal })).body,
  });
  const { path } = recipientsField;
  const value = valueAt(form.draft, path);
  const chosen: readonly unknown[] = Array.isArray(value) ? value : [];
  const others = (data ?? []).filter((name) => !chosen.includes(name));
  return (
    <FieldView field={recipientsField} form={form}>
      <p>
        For example {recipientsField.example}. <DocLink page="reference/notifications">Set up email and chats</DocLink>
      </p>
      {others.map((name) => (
        <button key={name} className="chip" type="button" onClick={() => form.set(path, [...chosen, name])}>
          Add {name}
        </button>
      ))}
    </FieldView>
  );
}
