import type { Row } from '../../../../state/jobs/spelling/rows.ts';
import { type Draft, isMap, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { environmentField, type Field, secretsField } from './fields.ts';
import type { FormState } from './form-state.ts';
import { AddRow, isFilled, PairRows, useTypedRows } from './pair-rows.tsx';
import { FieldError } from './parts.tsx';
import { useSecretNames } from './secret-names.ts';
import { FieldWarnings } from './warnings.tsx';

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

/** The variables of a job: first those with a value, and then those that contain a secret. */
export function Variables({ form, hasSecrets }: { readonly form: FormState; readonly hasSecrets: boolean }) {
  return (
    <div className="variables part">
      <FieldView field={environmentField} title={hasSecrets ? 'Variables and secrets' : 'Variables'} form={form} />
      {hasSecrets && <SecretRows form={form} />}
    </div>
  );
}

/** A secret without the name of a variable gets one that is derived from its own name. */
const variablesIn = (rows: readonly Row[]): Draft =>
  Object.fromEntries(rows.filter(isFilled).map(([name, secret]) => [name || variableFor(secret), secret]));

function SecretRows({ form }: { readonly form: FormState }) {
  const { path } = secretsField;
  const secrets = useSecretNames();
  const value = valueAt(form.draft, path);
  const variables = isMap(value) ? value : {};
  const stored = Object.entries(variables).map(([name, secret]): Row => [name, String(secret)]);
  const isStored = (typed: readonly Row[]): boolean => JSON.stringify(variablesIn(typed)) === JSON.stringify(variables);
  const [rows, setTyped] = useTypedRows(stored, isStored);
  const change = (next: readonly Row[]): void => {
    setTyped(next);
    form.set(path, variablesIn(next));
  };
  const leave = (): void => {
    setTyped(rows.map(([name, secret]) => [name || variableFor(secret), secret]));
    form.leave(path);
  };
  return (
    <div className="field">
      <PairRows
        label="Secrets"
        path={path}
        rows={rows}
        onChange={change}
        onBlur={leave}
        placeholders={['Name', 'Pick a secret, or name a new one']}
        valuesOf={() => secrets}
      />
      <AddRow label="Add secret" onClick={() => change([...rows, ['', '']])} />
      <FieldError>{form.errorAt(path)}</FieldError>
      <FieldWarnings form={form} path={path} />
    </div>
  );
}
