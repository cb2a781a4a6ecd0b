import { useId, useState } from 'react';
import { request } from '../../../api/client.ts';
import { usePlan } from '../../../api/plans.ts';
import { PlanDialog } from '../../../components/plan-dialog.tsx';
import { countText, pairTexts } from '../../../format/formats.ts';
import { Notes } from '../../reruns/dialog.tsx';
import { effectsOf } from '../../reruns/plan-rows.ts';
import { type Plan, started } from '../../reruns/start.ts';
import { listWords, type NamedStep, stepWords } from './steps.ts';

interface Props {
  readonly step: NamedStep;
  readonly onClose: () => void;
}

/** Shows the plan to repeat a step with the inputs of its night, and starts it. */
export function RerunStep({ step: named, onClose }: Props) {
  const { job, for: local } = named;
  const step = { job, for: local };
  const { plan, error, renew } = usePlan(
    ['step', step],
    async () => (await request('POST /v1/reruns/plan', { body: { step } })).body,
  );
  const start = async (id: string): Promise<void> => {
    try {
      started.ask((await request('POST /v1/reruns', { query: { steps: 'none' }, body: { step, plan: id } })).body.id);
    } catch (refusal) {
      await renew();
      throw refusal;
    }
  };
  const inputs = pairTexts(plan?.steps[0]?.parent_input ?? null);
  return (
    <PlanDialog
      title={`Rerun ${job} for ${stepWords(named)}?`}
      label="Rerun"
      refusal={error}
      submit={plan === undefined || plan.steps.length === 0 ? undefined : () => start(plan.id)}
      onClose={onClose}
    >
      {inputs.length > 0 && (
        <p>
          It gets <code>{inputs.join(', ')}</code>.
        </p>
      )}
      {plan !== undefined && <Effects plan={plan} job={job} />}
    </PlanDialog>
  );
}

function Effects({ plan, job }: { readonly plan: Plan; readonly job: string }) {
  const { later, leftOut } = effectsOf(plan, job);
  const hidden = plan.hidden_runs;
  const omissions = leftOut.map((one) => ({ job: one.job, message: one.reason }));
  return (
    <>
      {later.length > 0 && <p>Then {listWords(later)} will run, for this night only.</p>}
      {hidden > 0 && <p>Followed by {countText(hidden, 'run')} of jobs that you may not see.</p>}
      {later.length + hidden === 0 && <p>No other job will run.</p>}
      <Notes notes={[...plan.notes, ...omissions]} />
    </>
  );
}

/** Reads lines like those of `$CARILLON_VALUES`. The server checks the names. */
function readValues(text: string): Record<string, string> {
  const lines = text.split('\n').filter((line) => line.trim() !== '');
  const pairs = lines.map((line) => {
    const at = line.indexOf('=');
    if (at < 1) throw new Error(`"${line}" is not a value. Write each line as NAME=TEXT.`);
    return [line.slice(0, at), line.slice(at + 1)];
  });
  return Object.fromEntries(pairs);
}

/** Records that a person has done a step, so that the chain continues. */
export function MarkDone({ step: named, onClose }: Props) {
  const { job, for: local } = named;
  const id = useId();
  const [values, setValues] = useState('');
  const path = { job };
  const { plan, error } = usePlan(
    ['mark as done', job, local],
    async () => (await request('POST /v1/jobs/{job}/done', { path, body: { for: local, dry_run: true } })).body,
  );
  const mark = async () =>
    request('POST /v1/jobs/{job}/done', { path, body: { for: local, values: readValues(values) } });
  const next = plan?.next.map(({ job: name, paused, awaits_others: awaits }) => {
    const conditions = [awaits && 'its other parents are done', paused && 'its pause has ended'].filter(Boolean);
    return conditions.length === 0 ? name : `${name} (when ${conditions.join(' and ')})`;
  });
  const hidden = plan?.hidden_steps ?? 0;
  const steps = [...(next ?? []), ...(hidden === 0 ? [] : [`${countText(hidden, 'job')} that you may not see`])];
  return (
    <PlanDialog
      title={`Mark ${job} as done for ${stepWords(named)}?`}
      label="Mark as done"
      refusal={error}
      submit={plan && mark}
      onClose={onClose}
    >
      <p>Its command won't run. {steps.length > 0 && `The chain continues with ${listWords(steps)}.`}</p>
      <div className="field">
        <label htmlFor={id}>Values to pass on, one NAME=TEXT per line</label>
        <textarea
          id={id}
          className="input"
          rows={3}
          value={values}
          onChange={({ target }) => setValues(target.value)}
        />
      </div>
    </PlanDialog>
  );
}
