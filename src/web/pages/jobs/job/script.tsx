import type { Job } from '../../../../../dist/api-types.d.ts';
import { CopyButton } from '../../../components/copy-button.tsx';
import { commandOf, shortCommandOf } from './facts.tsx';

/** A command that doesn't fit under the name of its job. Its lines never wrap. */
export function Script({ job }: { readonly job: Job }) {
  const script = commandOf(job);
  if (script === '' || shortCommandOf(job) !== null) return null;
  const lines = script.split('\n').map((text, at) => ({ text, number: at + 1 }));
  return (
    <section className="card flush" aria-label="Script">
      <div className="section-head">
        <h2>Script</h2>
        <span className="push" />
        <CopyButton text={script} label="Copy script" />
      </div>
      <pre className="job-script" tabIndex={0}>
        {lines.map(({ text, number }) => (
          <span key={number}>{`${text}\n`}</span>
        ))}
      </pre>
    </section>
  );
}
