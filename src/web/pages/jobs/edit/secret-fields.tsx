import { Select } from '../../../components/dialog-parts.tsx';
import { isMap, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { type Field, secretsField } from './fields.ts';
import type { FormState } from './form-state.ts';
import { useSecretNames } from './secret-names.ts';

/** A field for the name of one secret. It suggests the existing ones. */
export const SecretName = ({ field, form }: { readonly field: Field; readonly form: FormState }) => (
  <FieldView field={field} form={form} suggestions={useSecretNames()} />
);

/** For example `PROD_DB` for the secret `prod-db`. */
const variableFor = (secret: string): string =>
  secret
    .toUpperCase()
    .replace(/[^A-Z\d]/g, '_')
    .replace(/^(?=\d)/, '_');

/** The variables that contain secrets. Existing secrets can be added from a list. */
export function SecretVariables({ form }: { readonly form: FormState }) {
  const value = valueAt(form.draft, secretsField.path);
  const variables = isMap(value) ? value : {};
  const unused = useSecretNames().filter((name) => !Object.values(variables).includes(name));
  const add = (secret: string): void => {
    let variable = variableFor(secret);
    while (Object.hasOwn(variables, variable)) variable += '_';
    form.set(secretsField.path, { ...variables, [variable]: secret });
  };
  return (
    <FieldView field={secretsField} form={form}>
      <div className="inline">
        {unused.length > 0 && (
          <Select aria-label="Add a secret" value="" options={unused.map((name) => [name, name])} onChange={add}>
            <option value="">Add a secret…</option>
          </Select>
        )}
        For example {secretsField.example}
      </div>
    </FieldView>
  );
}
