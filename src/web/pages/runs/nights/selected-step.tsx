import { useState } from 'react';
import { Link } from 'wouter';
import type { NightStep } from '../../../../../dist/api-types.d.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { State } from '../../../components/state.tsx';
import { jobPath, runPath } from '../../../format/job-state.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { markedWords } from '../../../format/trigger.ts';
import { MarkDone, RerunStep } from './step-dialogs.tsx';
import { type Links, listWords, type Night, stateOfStep, stepIn, stepWords } from './steps.ts';

interface Props {
  readonly jobs: Links;
  readonly night: Night;
  readonly step: NightStep;
  readonly onAction: () => void;
  readonly renew: () => void;
}

const StepState = ({ step, iconOnly = false }: { readonly step: NightStep; readonly iconOnly?: boolean }) => (
  <State
    state={stateOfStep(step)}
    iconOnly={iconOnly}
    {...(step.state === 'marked' && { label: markedWords(step.marked_by) })}
  />
);

/** Shows how a step went in one night and what went into it, and offers to repeat it or to mark it as done. */
export function SelectedStep({ jobs, night, step, onAction, renew }: Props) {
  const { job, state, node, ended_at: ended, note, execution } = step;
  // A dialog keeps its step, whatever is selected when the page is updated.
  const [asked, setAsked] = useState<{ readonly action: 'rerun' | 'done'; readonly step: NightStep } | null>(null);
  const ask = (action: 'rerun' | 'done') => (): void => {
    onAction();
    setAsked({ action, step });
  };
  const close = (): void => {
    setAsked(null);
    renew();
  };
  const parents = jobs.find(({ name }) => name === job)?.parents ?? [];
  const missing = parents.filter((parent) => stepIn(night, parent)?.is_done !== true);
  return (
    <section className="card selected-step" aria-label="Selected step">
      <div>
        <h2>
          <Link href={jobPath(job)}>{job}</Link> <span className="quiet">{stepWords(step)}</span>
        </h2>
        <p className="state-line">
          <StepState step={step} />
          <span className="quiet">
            {ended !== undefined && minuteWords(ended)}
            {node !== undefined && ` on ${node}`}
          </span>
        </p>
        {(note ?? execution) !== undefined && (
          <div className={note === undefined ? 'tail none' : 'tail whole'}>
            {note !== undefined && <pre>{note}</pre>}
            {execution !== undefined && (
              <Link className="link" href={runPath(job, execution)}>
                View log
              </Link>
            )}
          </div>
        )}
      </div>
      <div>
        <h3>Inputs</h3>
        {parents.length === 0 && <p className="quiet">None: the chain begins with this step.</p>}
        <ul className="step-inputs">
          {parents.map((parent) => (
            <Input key={parent} job={parent} step={stepIn(night, parent)} />
          ))}
        </ul>
      </div>
      {state === 'blocked' && missing.length > 0 && (
        <p className="quiet">
          Starts when {listWords(missing)} {missing.length === 1 ? 'is' : 'are'} done for this night.
        </p>
      )}
      {step.inputs_lost && state !== 'blocked' && state !== 'running' && (
        <p className="quiet">The inputs of this night are no longer stored, so the step can't be repeated by itself.</p>
      )}
      <div className="do">
        <ActionButton
          of={step}
          action="rerun"
          className={step.is_done ? 'button' : 'button main'}
          onClick={ask('rerun')}
        >
          Rerun from here…
        </ActionButton>
        <ActionButton of={step} action="done" className="button" onClick={ask('done')}>
          Mark as done…
        </ActionButton>
      </div>
      {asked?.action === 'rerun' && <RerunStep step={asked.step} onClose={close} />}
      {asked?.action === 'done' && <MarkDone step={asked.step} onClose={close} />}
    </section>
  );
}

interface InputProps {
  readonly job: string;
  readonly step: NightStep | undefined;
}

function Input({ job, step }: InputProps) {
  const { execution, ended_at: ended, values = {} } = step ?? {};
  const details = [step?.state === 'marked' && markedWords(step.marked_by), ended !== undefined && minuteWords(ended)];
  return (
    <li>
      {step === undefined ? <State state="fresh" label="Not run" iconOnly /> : <StepState step={step} iconOnly />}
      <Link className="link" href={execution === undefined ? jobPath(job) : runPath(job, execution)}>
        {job}
      </Link>
      <span className="quiet">{details.filter(Boolean).join(', ')}</span>
      {Object.entries(values).map(([name, value]) => (
        <code key={name}>
          <span className="quiet">{name}=</span>
          {value}
        </code>
      ))}
    </li>
  );
}
