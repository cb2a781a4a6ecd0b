import { type Draft, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import type { FormState } from './form-state.ts';

const known = [
  ['files', 'Write to a file on the leader'],
  ['log', "Print to the leader's standard output"],
  ['syslog', "Send to the leader's syslog"],
  ['s3', 'Store the whole output in S3-compatible storage'],
] as const;

const namesIn = (draft: Draft): readonly string[] =>
  Object.keys((valueAt(draft, 'processors') ?? {}) as Record<string, unknown>);

/** Fields for the processors that handle the job's output in addition to storing it. */
export function ProcessorFields({ form }: { readonly form: FormState }) {
  const selected = namesIn(form.draft);
  const others = selected.filter((name) => known.every(([one]) => one !== name));
  const all = [...known, ...others.map((name) => [name, `Process with ${name}`] as const)];
  return (
    <>
      {all.map(([name, label]) => {
        const isOn = selected.includes(name);
        return (
          <div key={name} className="fields whole">
            <label className="flag whole">
              <input
                className="pick"
                type="checkbox"
                checked={isOn}
                onChange={() =>
                  form.set(`processors.${name}`, isOn ? undefined : name === 's3' ? {} : { forward: 'true' })
                }
              />
              <span>{label}</span>
            </label>
            {isOn && (
              <FieldView
                field={{
                  path: `processors.${name}`,
                  label: `Settings of ${name}`,
                  kind: 'pairs',
                  width: 'full',
                  hint:
                    name === 's3'
                      ? 'config=NAME selects an account. Default: the first one'
                      : 'forward=true also stores the output in Carillon',
                }}
                form={form}
              />
            )}
          </div>
        );
      })}
    </>
  );
}
