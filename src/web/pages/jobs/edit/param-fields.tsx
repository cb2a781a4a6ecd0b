import { useState } from 'react';
import { executorsWithEnvironment } from '../../../../state/jobs/executors.ts';
import { getParamVariableName } from '../../../../state/jobs/params.ts';
import { textAt, valueAt } from './draft.ts';
import { type Param, paramsIn } from './fields.ts';
import type { FormState } from './form-state.ts';

const texts = [
  ['name', 'Name'],
  ['default', 'Default'],
  ['help', 'Help'],
] as const;

/** A table with the job's parameters. It always contains an additional empty row. */
export function ParamFields({ path, form }: { readonly path: string; readonly form: FormState }) {
  const params = paramsIn(valueAt(form.draft, path));
  /** Parameters are identified by their position, because their names change while the user is typing. */
  const places = [...params, {}].map((param: Param, place) => ({ place, param }));
  const change = (place: number, part: Partial<Record<keyof Param, unknown>>): void => {
    const changed = places.map((one) => (one.place === place ? { ...one.param, ...part } : one.param));
    const filled = changed.map((param) =>
      Object.fromEntries(Object.entries(param).filter(([, one]) => one !== '' && one !== false && one !== undefined)),
    );
    form.set(
      path,
      filled.filter((param) => Object.keys(param).length > 0),
    );
  };
  const rows = places.map(({ place, param }) => (
    <fieldset key={place} className="param-row">
      <legend className="only-reader">Parameter {place + 1}</legend>
      {texts.map(([key, label]) => (
        <input
          key={key}
          className={key === 'help' ? 'input' : 'input code'}
          aria-label={`${label} ${place + 1}`}
          placeholder={label}
          spellCheck={false}
          autoComplete="off"
          value={param[key] ?? ''}
          {...(place === 0 && key === 'name' ? { 'data-path': path } : {})}
          onChange={({ target }) => change(place, { [key]: target.value })}
          onBlur={() => form.leave(path)}
        />
      ))}
      <ChoicesInput
        label={`Choices ${place + 1}`}
        choices={Array.isArray(param.choices) ? param.choices : []}
        onChange={(choices) => change(place, { choices: choices.length === 0 ? undefined : choices })}
        onBlur={() => form.leave(path)}
      />
      <label className="flag">
        <input
          className="pick"
          type="checkbox"
          checked={param.required === true}
          onChange={({ target }) => change(place, { required: target.checked })}
        />
        <span>Required</span>
      </label>
    </fieldset>
  ));
  return (
    <>
      {rows}
      <p className="quiet">{usageOf(params, textAt(form.draft, 'executor'))}</p>
    </>
  );
}

interface ChoicesProps {
  readonly label: string;
  readonly choices: readonly unknown[];
  readonly onChange: (choices: readonly string[]) => void;
  readonly onBlur: () => void;
}

const readChoices = (text: string): readonly string[] =>
  text
    .split(',')
    .map((choice) => choice.trim())
    .filter((choice) => choice !== '');

/** The typed text is shown while it means the same choices. Otherwise, a comma or a space would vanish as it is typed. */
function ChoicesInput({ label, choices, onChange, onBlur }: ChoicesProps) {
  const written = choices.join(',');
  const [typed, setTyped] = useState(written);
  return (
    <input
      className="input code"
      aria-label={label}
      placeholder="Choices, with commas"
      spellCheck={false}
      autoComplete="off"
      value={readChoices(typed).join(',') === written ? typed : written}
      onChange={({ target }) => {
        setTyped(target.value);
        onChange(readChoices(target.value));
      }}
      onBlur={onBlur}
    />
  );
}

/** Says how the job reads its parameters. */
function usageOf(params: readonly Param[], executor: string): string {
  const names = params.flatMap(({ name }) => (typeof name === 'string' && name !== '' ? name : []));
  const isProgram = executorsWithEnvironment.includes(executor);
  const referenceOf = (name: string): string => (isProgram ? `$${getParamVariableName(name)}` : `\${param.${name}}`);
  if (names.length === 0) return `The job reads a parameter named day as ${referenceOf('day')}.`;
  return `The job reads ${names.length === 1 ? 'it' : 'them'} as ${names.map(referenceOf).join(', ')}.`;
}
