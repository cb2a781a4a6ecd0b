import { useNodeMatches, usePlacement } from '../api/targets.ts';
import { countWords, type Executed, readRunOn, type Tags } from '../format/run-on.ts';
import { Matches } from './matches.tsx';

/** Shows on which nodes a job runs, in the same words as its form. */
export function RunsOn({ job }: { readonly job: Executed & { readonly tags: Tags | null } }) {
  const placement = usePlacement();
  const matches = useNodeMatches(job);
  if (placement === null || matches === undefined) return null;
  const runOn = readRunOn(job.tags, placement);
  return (
    <>
      {countWords(runOn.count)}{' '}
      {Object.entries(runOn.tags).map(([key, value]) => (
        <span key={key} className="tag">
          {key}={value}
        </span>
      ))}
      <br />
      <Matches matches={matches} />
    </>
  );
}
