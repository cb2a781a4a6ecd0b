import type { ReactNode } from 'react';
import { withScript } from '../../../../state/jobs/spelling/edit-job.ts';
import { Segments } from '../../../components/segments.tsx';
import { type Action, actionOf, actions } from './actions.ts';
import { actionKeys, startKeys, textAt, withValue } from './draft.ts';
import { FieldView } from './field.tsx';
import { commandField, type Field, mainFieldsOf } from './fields.ts';
import { Line } from './parts.tsx';
import { selectKind } from './schedule-fields.tsx';
import { ScriptField } from './script-field.tsx';
import type { JobForm } from './use-form.ts';

const otherFields: readonly Field[] = [
  { path: 'executor', label: 'Executor', example: 'kafka, nats or a plugin' },
  { path: 'executor_config', label: 'Settings', kind: 'pairs', width: 'wide', example: 'topic=orders, key=7' },
];

const engines = [
  ['container', 'On a node'],
  ['kubernetes', 'In Kubernetes'],
] as const;

/** The first question of the form, and the fields of its answer. `children` follow these fields. */
export function ActionFields({ form, children }: { readonly form: JobForm; readonly children: ReactNode }) {
  const executor = textAt(form.draft, 'executor');
  const selected = actionOf(form.draft);
  const select = ({ id, initial }: Action): void => {
    form.swap(actionKeys, `what ${selected.id}`, `what ${id}`, initial);
    if (selected.id === 'heartbeat') form.swap(startKeys, 'watched', 'started', {});
    if (id !== 'heartbeat') return;
    if (!['cron', 'every', 'once'].includes(form.kind)) selectKind(form, 'cron');
    // The trigger of a job without a schedule was put aside together with its kind.
    const keys = startKeys.filter((key) => key !== 'trigger' || form.kind !== 'webhook');
    form.swap(keys, 'started', 'watched', {});
  };
  // The image and the command mean the same in both places, while the other settings differ.
  const move = (to: string): void => {
    const moved = withValue({ executor: to }, 'executor_config.image', textAt(form.draft, 'executor_config.image'));
    const { job } = withScript(moved, textAt(form.draft, commandField.path), '');
    form.swap(actionKeys, `engine ${executor}`, `engine ${to}`, job);
  };
  return (
    <Line label="What should happen?">
      <Segments
        label="Action"
        options={actions.map(({ id, label }) => [id, label])}
        value={selected.id}
        onSelect={(id) => select(actions.find((one) => one.id === id) ?? selected)}
        isGrid
      />
      {selected.id === 'container' && (
        <Segments<string> label="Engine" options={engines} value={executor} onSelect={move} />
      )}
      {selected.id === 'heartbeat' && (
        <p className="quiet">
          The job requests a secret URL whenever it runs. You get this URL after saving. A missing ping is a failure.
        </p>
      )}
      <div className="fields">
        {(mainFieldsOf(form.draft) ?? otherFields).map((field) =>
          field === commandField ? (
            <ScriptField key={field.path} form={form} />
          ) : (
            <FieldView key={field.path} field={field} form={form} />
          ),
        )}
      </div>
      {children}
    </Line>
  );
}
