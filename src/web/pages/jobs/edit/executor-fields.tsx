import { Segments } from '../../../components/segments.tsx';
import { type Draft, textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { mainFieldsOf } from './fields.ts';
import { Line } from './parts.tsx';
import type { JobForm } from './use-form.ts';

const other = 'other';
const executors = [
  ['shell', 'Command'],
  ['http', 'HTTP request'],
  ['container', 'Container'],
  ['kubernetes', 'Kubernetes'],
  [other, 'Other'],
] as const;

const initialOf = (executor: string): Draft => {
  if (executor === 'http') return { executor, executor_config: { method: 'GET' } };
  return { executor: executor === other ? '' : executor };
};

/** The fields that determine what the job runs. */
export function ExecutorFields({ form }: { readonly form: JobForm }) {
  const executor = textAt(form.draft, 'executor');
  const fields = mainFieldsOf(form.draft);
  const selected = executors.find(([value]) => value === executor)?.[0] ?? other;
  const select = (value: string): void =>
    form.swap(['executor', 'executor_config'], `what ${selected}`, `what ${value}`, initialOf(value));
  return (
    <Line label="Action">
      <Segments label="Action" options={executors} value={selected} onSelect={select} />
      <div className={executor === 'shell' ? 'fields sole' : 'fields'}>
        {fields?.map((field) => (
          <FieldView key={field.path} field={field} form={form} />
        ))}
        {fields === undefined && (
          <>
            <FieldView
              field={{
                path: 'executor',
                label: 'Executor',
                hint: 'Name of an executor that is available on the nodes',
              }}
              form={form}
            />
            <FieldView
              field={{
                path: 'executor_config',
                label: 'Settings',
                kind: 'pairs',
                width: 'wide',
                empty: 'key=value',
              }}
              form={form}
            />
          </>
        )}
      </div>
    </Line>
  );
}
