import { type ReactNode, useId, useState } from 'react';
import type { Row } from '../../../../state/jobs/spelling/rows.ts';
import { usualSettings } from '../../../../state/jobs/spelling/usual-forms.ts';
import { Suggestions } from '../../../components/dialog-parts.tsx';
import { type Draft, textAt } from './draft.ts';
import { type Field, rowsIn, storedPathsOf } from './fields.ts';
import type { FormState } from './form-state.ts';
import { useSecretNames } from './secret-names.ts';

interface Props {
  readonly field: Field;
  readonly kind: 'environment' | 'headers';
  readonly form: FormState;
  readonly children: ReactNode;
}

/**
 * A table of names and values, which always contains an additional empty row. If the text can't be displayed as rows,
 * `children` is shown instead.
 */
export function Rows({ field, kind, form, children }: Props) {
  const { path, label } = field;
  const paths = storedPathsOf(field);
  const listId = useId();
  const secrets = useSecretNames().flatMap((name) => [`Bearer \${secret.${name}}`, `\${secret.${name}}`]);
  const jobWith = (all: readonly Row[]): Draft => {
    const filled = all.filter((row) => row.join('') !== '').map(([name, value]) => ({ name, value }));
    const given = filled.length === 0 ? {} : { [path.replace('executor_config.', '')]: filled };
    return { executor_config: usualSettings(textAt(form.draft, 'executor'), given) };
  };
  const [typed, setTyped] = useState<readonly Row[]>(() => rowsIn(kind, form.draft) ?? []);
  const typedJob = jobWith(typed);
  const isCurrent = paths.every((one) => textAt(typedJob, one) === textAt(form.draft, one));
  const rows = isCurrent ? typed : rowsIn(kind, form.draft);
  if (rows === null) return children;
  const last = rows.at(-1);
  const shown: readonly Row[] = last === undefined || last.join('') !== '' ? [...rows, ['', '']] : rows;
  /** Rows are identified by their position, because their texts change while the user is typing. */
  const places = shown.map((row, place) => ({ place, row }));
  const change = (place: number, row: Row): void => {
    const next = shown.map((one, at) => (at === place ? row : one));
    setTyped(next);
    const job = jobWith(next);
    for (const one of paths) form.set(one, textAt(job, one));
  };
  return (
    <div className="rows">
      {places.map(({ place, row: [name, value] }) => (
        <div key={place}>
          <input
            className="input code"
            aria-label={`${label}, name ${place + 1}`}
            placeholder="Name"
            spellCheck={false}
            autoComplete="off"
            value={name}
            {...(place === 0 ? { 'data-path': path } : {})}
            onChange={({ target }) => change(place, [target.value, value])}
            onBlur={() => form.leave(path)}
          />
          <input
            className="input code"
            aria-label={`${label}, value ${place + 1}`}
            placeholder="Value"
            list={kind === 'headers' ? listId : undefined}
            spellCheck={false}
            autoComplete="off"
            value={value}
            onChange={({ target }) => change(place, [name, target.value])}
            onBlur={() => form.leave(path)}
          />
        </div>
      ))}
      {kind === 'headers' && <Suggestions id={listId} values={secrets} />}
    </div>
  );
}
