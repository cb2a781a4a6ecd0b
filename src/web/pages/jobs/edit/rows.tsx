import type { ReactNode } from 'react';
import type { Row } from '../../../../state/jobs/spelling/rows.ts';
import { usualSettings } from '../../../../state/jobs/spelling/usual-forms.ts';
import { type Draft, textAt } from './draft.ts';
import { type Field, rowsIn, storedPathsOf } from './fields.ts';
import type { FormState } from './form-state.ts';
import { AddRow, isFilled, PairRows, useTypedRows } from './pair-rows.tsx';
import { useSecretNames } from './secret-names.ts';

interface Props {
  readonly field: Field;
  readonly kind: 'environment' | 'headers';
  readonly form: FormState;
  readonly children: ReactNode;
}

/** The variables or headers of a job. If their text can't be displayed as rows, `children` is shown instead. */
export function Rows({ field, kind, form, children }: Props) {
  const { path, label } = field;
  const paths = storedPathsOf(field);
  const secrets = useSecretNames().flatMap((name) => [`Bearer \${secret.${name}}`, `\${secret.${name}}`]);
  const jobWith = (all: readonly Row[]): Draft => {
    const filled = all.filter(isFilled).map(([name, value]) => ({ name, value }));
    const given = filled.length === 0 ? {} : { [path.replace('executor_config.', '')]: filled };
    return { executor_config: usualSettings(textAt(form.draft, 'executor'), given) };
  };
  const isStored = (all: readonly Row[]): boolean =>
    paths.every((one) => textAt(jobWith(all), one) === textAt(form.draft, one));
  const stored = rowsIn(kind, form.draft);
  const [rows, setTyped] = useTypedRows(stored ?? [], isStored);
  if (stored === null && !isStored(rows)) return children;
  const change = (next: readonly Row[]): void => {
    setTyped(next);
    const job = jobWith(next);
    for (const one of paths) form.set(one, textAt(job, one));
  };
  return (
    <>
      <PairRows
        label={label}
        path={path}
        rows={rows}
        onChange={change}
        onBlur={() => form.leave(path)}
        {...(kind === 'headers' ? { valuesOf: () => secrets } : {})}
      />
      <AddRow label={kind === 'headers' ? 'Add header' : 'Add variable'} onClick={() => change([...rows, ['', '']])} />
    </>
  );
}
